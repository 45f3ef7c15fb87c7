// The names of the page's members, and their colours.

const NAMES = `Anna Bert Carla Dora Emil Flora Greta Hugo Ida Jonas Klara Leo Mona
  Nils Olga Paul Quinn Rosa Sven Thea Uli Vera Willy Xenia Yuri Zoe`.split(/\s+/);

/** @param {string} name Neighbours in the alphabet get hues that are far apart. */
export function hue(name) {
  const at = NAMES.indexOf(name.split(" ")[0] ?? "");
  return Math.round((252 + Math.max(at, 0) * 137.5) % 360);
}

/** @param {string[]} taken */
export function freeName(taken) {
  for (let round = 1; ; round += 1) {
    const free = NAMES.map((name) => (round === 1 ? name : `${name} ${round}`)).filter((name) => !taken.includes(name));
    const name = free[Math.floor(Math.random() * free.length)];
    if (name) return name;
  }
}
