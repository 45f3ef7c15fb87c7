import { playwright } from "@vitest/browser-playwright";

// Without CHROMIUM, Playwright uses the browser that `npx playwright install chromium` downloads.
const provider = playwright({ launchOptions: { executablePath: process.env.CHROMIUM } });
const browser = { enabled: true, headless: true, provider, instances: [{ browser: "chromium" }] };

export default {
  test: {
    projects: [
      { test: { name: "node", include: ["memory.test.js"] } },
      { test: { name: "jsdom", include: ["memory.test.js"], environment: "jsdom" } },
      { test: { name: "browser", include: ["tabs.test.js"], browser } },
    ],
  },
};
