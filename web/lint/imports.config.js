// The direction of imports in `web/js`. Unlike the other checks, it covers the exempt files too.
//
// It applies to what runs, so a JSDoc comment may name any type. `cargo xtask check structure` finds cycles within a
// directory.

import { posix } from "node:path";

const MEMBER = ["member/", "storage/", "common/"];

/** What each entry and directory may import, apart from a directory's own files. Anything unlisted imports nothing. */
const MAY_IMPORT = {
  "paxoskv.js": ["glue.js", "tabs/", "common/"],
  "webrtc.js": ["webrtc/", "common/"],
  "workerd.js": ["workerd/", "common/"],
  "node.js": ["node/", "common/"],
  "testing.js": ["testing/"],
  "http.js": ["http/"],
  "lite.js": ["lite/"],
  "messages.js": ["common/"],
  "react.js": ["react/"],

  // Hosts. None imports another. In `tabs`, `join` with a pass returns an HTTP client.
  "tabs/": [...MEMBER, "browser/", "http.js"],
  "webrtc/": [...MEMBER, "browser/"],
  "rust/": [...MEMBER, "browser/"],
  "workerd/": MEMBER,
  "node/": [...MEMBER, "node/backup/", "node/disk/", "node/tls/"],
  "node/backup/": [...MEMBER, "node/disk/", "node/glue.js"],
  "node/tls/": ["node/disk/", "common/"],
  "node/disk/": ["storage/", "common/", "node/checksum.js"],

  "testing/": MEMBER,
  "member/": ["storage/", "browser/", "common/"],
  "storage/": ["browser/", "common/"],
  "browser/": ["common/"],
  "http/": ["common/"],
  "lite/": ["browser/", "common/"],
  "react/": ["common/"],
  "common/": [],
};

const IMPORT = ":matches(ImportDeclaration, ImportExpression, ExportNamedDeclaration, ExportAllDeclaration)";

/** Refuses imports from this package, unless they are of the `allowed` files or directories. */
function restrict(files, allowed, message) {
  const pattern = (path) => path.replace(/\/$/, "/\\w+.js").replaceAll(".", "\\.").replaceAll("/", "\\x2F");
  const selector = `${IMPORT}[source.value=/^(\\.|paxoskv)/][source.value!=/^(${allowed.map(pattern).join("|")})$/]`;
  return { files: [`web/js/${files}`], rules: { "no-restricted-syntax": ["error", { selector, message }] } };
}

/** A file or directory, as the files of the directory `from` import it. */
function relative(from, to) {
  const path = posix.relative(from, to) + (to.endsWith("/") ? "/" : "");
  return path.startsWith("../") ? path : `./${path}`;
}

export default [
  restrict("**/*.js", [], "Add this file or its directory to web/lint/imports.config.js"),
  ...Object.entries(MAY_IMPORT).map(([place, others]) => {
    const message = `${place} may import only ${others.join(", ") || "its own files"}`;
    return place.endsWith("/")
      ? restrict(`${place}*.js`, ["./", ...others.map((other) => relative(place, other))], message)
      : restrict(place, others.map((other) => `./${other}`), message);
  }),
];
