// Adds language tabs and diagrams to mdBook's pages.

/* global mermaid, path_to_root */

"use strict";

// The block keeps these names apart from those of mdBook's scripts.
{
  const LANGUAGES = ["Node", "Rust", "CLI"];
  const STORAGE_KEY = "paxoskv-language";
  const DARK_THEMES = ".ayu, .coal, .navy";
  const NARROW_LAYOUT = {
    flowchart: { minNodeWidth: 0, padding: 6, rankSpacing: 26 },
    sequence: { width: 90, actorMargin: 10, diagramMarginX: 10 },
  };
  // A diagram that would have to shrink further scrolls instead, so that its labels stay legible.
  const MIN_DIAGRAM_SCALE = 0.75;

  /** @typedef {{ language: string, tab: HTMLButtonElement, panel: HTMLElement }} Tab */

  /** @type {Tab[][]} */
  const groups = [];

  /** @param {Element | null} element */
  const isLanguage = (element) => element?.tagName === "H3" && LANGUAGES.includes(element.textContent);

  /**
   * Returns the elements after a heading, up to the next heading of its level or above, and that heading.
   *
   * @param {Element} heading
   */
  function section(heading) {
    const content = [];
    let next = heading.nextElementSibling;
    for (; next && !next.matches("h1, h2, h3"); next = next.nextElementSibling) content.push(next);
    return { content, next };
  }

  /**
   * Shows a language in every group that has it.
   *
   * @param {string | null} language
   */
  function select(language) {
    for (const group of groups.filter((tabs) => tabs.some((tab) => tab.language === language))) {
      for (const { language: own, tab, panel } of group) {
        panel.hidden = own !== language;
        tab.ariaSelected = String(!panel.hidden);
        tab.tabIndex = panel.hidden ? -1 : 0;
      }
    }
  }

  /** @param {Tab} chosen */
  function choose({ language, tab }) {
    // Groups further up change their height too.
    const { top } = tab.getBoundingClientRect();
    select(language);
    scrollBy(0, tab.getBoundingClientRect().top - top);
    tab.focus();
    localStorage.setItem(STORAGE_KEY, language);
  }

  /** @param {Element[]} headings */
  function addGroup(headings) {
    const list = Object.assign(document.createElement("div"), { role: "tablist", ariaLabel: "Language" });
    headings[0].before(list);
    const group = headings.map((heading, index) => {
      const { id, textContent: language } = heading;
      const tab = Object.assign(document.createElement("button"), { role: "tab", textContent: language });
      const panel = Object.assign(document.createElement("div"), { role: "tabpanel", id, ariaLabel: language });
      panel.append(...section(heading).content);
      heading.replaceWith(panel);
      list.append(tab);
      tab.setAttribute("aria-controls", id);
      tab.addEventListener("click", () => choose(group[index]));
      tab.addEventListener("keydown", (event) => {
        const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
        if (!step) return;
        // mdBook would turn the page.
        event.stopPropagation();
        choose(group.at((index + step) % group.length));
      });
      return { language, tab, panel };
    });
    groups.push(group);
  }

  function showLinkedTab() {
    const target = document.getElementById(decodeURIComponent(location.hash.slice(1)));
    const panel = target?.closest("[role=tabpanel]");
    if (!panel) return;
    select(panel.ariaLabel);
    target.scrollIntoView();
  }

  function addTabs() {
    for (const first of document.querySelectorAll("main > h3")) {
      const headings = [];
      for (let next = first; isLanguage(next) && next.isConnected; next = section(next).next) headings.push(next);
      if (headings.length > 1) addGroup(headings);
    }
    for (const language of LANGUAGES.toReversed()) select(language);
    select(localStorage.getItem(STORAGE_KEY));
    showLinkedTab();
    addEventListener("hashchange", showLinkedTab);
  }

  function addDiagrams() {
    const diagrams = document.querySelectorAll(".diagram");
    if (diagrams.length === 0) return;

    let [drawn, count] = ["", 0];
    async function draw() {
      const theme = document.documentElement.matches(DARK_THEMES) ? "dark" : "neutral";
      if (theme === drawn) return;
      drawn = theme;
      mermaid.initialize({ startOnLoad: false, theme, ...NARROW_LAYOUT });
      for (const box of diagrams) {
        box.innerHTML = (await mermaid.render(`diagram-${count++}`, box.dataset.source)).svg;
        const svg = box.querySelector("svg");
        svg.style.minWidth = `${svg.viewBox.baseVal.width * MIN_DIAGRAM_SCALE}px`;
      }
    }
    // The script is large, so only pages with diagrams load it.
    const script = Object.assign(document.createElement("script"), { src: `${path_to_root}mermaid.js` });
    script.addEventListener("load", async () => {
      new MutationObserver(draw).observe(document.documentElement, { attributeFilter: ["class"] });
      await draw();
      document.querySelector(":target")?.scrollIntoView();
    });
    document.head.append(script);
  }

  addDiagrams();
  addTabs();
}
