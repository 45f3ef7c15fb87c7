// The names of the page's members, and their colours.

const NAMES = `Anna Bert Carla Dora Emil Flora Greta Hugo Ida Jonas Klara Leo Mona
  Nils Olga Paul Quinn Rosa Sven Thea Uli Vera Willy Xenia Yuri Zoe`.split(/\s+/);

/** OKLCH hues in the order of assignment, so the first players differ most. */
const HUES = [252, 55, 150, 330, 205, 105, 290, 15];

/** @type {Map<string, number>} Includes members that have left, so that a winner keeps its colour. */
const announced = new Map();

/** @param {string} name */
export const hue = (name) => announced.get(name) ?? 252;

/** @param {{ name: string, hue?: number }[]} values The members' presence values. */
export function recordHues(values) {
  for (const { name, hue = NaN } of values) if (HUES.includes(hue)) announced.set(name, hue);
}

/** @param {(number | undefined)[]} taken */
export const freeHues = (taken) => HUES.filter((one) => !taken.includes(one));

/** @param {number} index */
export const sharedHue = (index) => HUES[index % HUES.length];

/** @param {string[]} taken */
export function freeName(taken) {
  for (let round = 1; ; round += 1) {
    const free = NAMES.map((name) => (round === 1 ? name : `${name} ${round}`)).filter((name) => !taken.includes(name));
    const name = free[Math.floor(Math.random() * free.length)];
    if (name) return name;
  }
}
