// Paths are relative to the project's root, where ESLint is run with `--config`.

import js from "@eslint/js";
import globals from "globals";

import { EXEMPT } from "./exempt.js";

const NODE_SCRIPTS = [
  "**/*.{mjs,cjs}",
  "web/lint/*.js",
  "web/js/node/**/*.js",
  "web/examples/{cron,members,bundlers/next-server}/**/*.js",
];

export default [
  { ignores: [...EXEMPT, "**/target/", "**/.wrangler/", "**/pkg/"] },
  js.configs.recommended,
  {
    files: ["**/*.{js,mjs,cjs,jsx}"],
    linterOptions: { reportUnusedDisableDirectives: "error" },
    rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error", "max-lines-per-function": ["error", 70] },
  },
  { files: ["**/*.jsx"], languageOptions: { parserOptions: { ecmaFeatures: { jsx: true } } } },
  { ignores: NODE_SCRIPTS, languageOptions: { globals: globals.browser } },
  { files: ["web/js/workerd/*.js"], languageOptions: { globals: { WebSocketPair: "readonly" } } },
  { files: NODE_SCRIPTS, languageOptions: { globals: globals.nodeBuiltin } },
  // These pass functions to pages.
  { files: ["web/tests/browser/**/*.mjs"], languageOptions: { globals: globals.browser } },
  { files: ["web/examples/bundlers/jest/*"], languageOptions: { globals: { ...globals.commonjs, ...globals.jest } } },
];
