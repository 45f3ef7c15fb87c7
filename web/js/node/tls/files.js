// Reads and parses the PEM files of the option `tls`.

import { X509Certificate, createPrivateKey } from "node:crypto";
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { resolve } from "node:path";

import { invalid, messageOf } from "../../common/errors.js";
import { tagOf } from "../../common/realms.js";

/** @typedef {"cert" | "key" | "ca"} Name */
/** @typedef {Partial<Record<Name, string>>} Texts */

/**
 * @typedef {object} Parsed
 * @property {X509Certificate[]} chain Starts with the instance's own certificate. Empty without one.
 * @property {string} key
 * @property {X509Certificate[]} authorities
 */

const NAMES = ["cert", "key", "ca"];

/** The size limit of a file, in MiB, as in a native node. */
const MAX_MIB = 4;

/** The bytes that are read at a time. */
const CHUNK = 16 << 10;

const CERTIFICATE = /^-----BEGIN CERTIFICATE-----$[^-]*(?:-----END CERTIFICATE-----)?/gm;

/** One file, or its contents if those were given. */
class Source {
  #name;
  #path;
  /** Kept if it cannot be read again. */
  #text;

  /**
   * @param {string} name
   * @param {unknown} given
   */
  constructor(name, given) {
    this.#name = name;
    if (tagOf(given) === "Uint8Array") this.#text = Buffer.from(/** @type {Uint8Array} */ (given)).toString();
    else if (typeof given !== "string" || !given) throw this.error("expected the path of a PEM file, or its contents");
    // An error must not show a key.
    else if (/-----|\n/.test(given)) this.#text = given;
    else this.#path = resolve(given);
  }

  /** @param {string} why */
  error(why) {
    return invalid(`options.tls.${this.#name}: ${this.#path ? `cannot use ${this.#path}: ` : ""}${why}`);
  }

  /** It is synchronous, because the thread pool belongs to the application. */
  read() {
    if (this.#text !== undefined || !this.#path) return this.#text ?? "";
    try {
      const { text, isFile } = readLimited(this.#path);
      // A pipe can be read only once.
      return isFile ? text : (this.#text = text);
    } catch (error) {
      throw this.error(messageOf(error));
    }
  }

  /** @param {string} text */
  certificates(text) {
    const sections = normalise(text).match(CERTIFICATE);
    if (!sections) throw this.error("it has no certificate: expected PEM (BEGIN CERTIFICATE) in UTF-8");
    try {
      return sections.map((section) => new X509Certificate(section));
    } catch {
      throw this.error("its PEM is truncated or damaged");
    }
  }

  /** @type {(text: string, own: X509Certificate) => string} */
  key(text, own) {
    if (text.includes("ENCRYPTED")) throw this.error("the key has a passphrase: remove it with `openssl pkey`");
    let matches;
    try {
      matches = own.checkPrivateKey(createPrivateKey(normalise(text)));
    } catch {
      throw this.error("it has no intact private key: expected PEM (BEGIN PRIVATE KEY) in UTF-8");
    }
    if (matches) return normalise(text);
    throw this.error("the key does not match the first certificate in `cert`, which must be this instance's own");
  }
}

/** A pipe or a device has no size, and may never end. */
function readLimited(/** @type {string} */ path) {
  const [file, chunks] = [openSync(path, "r"), /** @type {Buffer[]} */ ([])];
  try {
    for (let total = 0, chunk = Buffer.alloc(CHUNK); total < MAX_MIB << 20; ) {
      const length = readSync(file, chunk);
      if (length === 0) return { text: Buffer.concat(chunks).toString(), isFile: fstatSync(file).isFile() };
      chunks.push(Buffer.from(chunk.subarray(0, length)));
      total += length;
    }
    throw new Error(`expected a PEM file of less than ${MAX_MIB} MiB`);
  } finally {
    closeSync(file);
  }
}

/** Puts each marker on a line of its own, also in a file that was appended to one without a final newline. */
function normalise(/** @type {string} */ text) {
  const lines = text.replace(/-----END [^-]*-----/g, "$&\n").split(/[\r\n]/);
  return `${lines.map((line) => line.trim()).filter(Boolean).join("\n")}\n`;
}

export class Files {
  /** @type {Partial<Record<Name, Source>>} */
  #sources;

  /** @param {object} options */
  constructor(options) {
    const given = Object.entries(options).filter(([, value]) => value !== undefined);
    const [unknown] = given.find(([name]) => !NAMES.includes(name)) ?? [];
    if (unknown) throw invalid(`options.tls.${unknown}: not an option; expected cert, key or ca`);
    this.#sources = Object.fromEntries(given.map(([name, value]) => [name, new Source(name, value)]));
    const { cert, key, ca } = this.#sources;
    if (cert || key ? !(cert && key) : !ca) throw invalid("options.tls: expected both `cert` and `key`, or only `ca`");
  }

  /** @returns {Texts} */
  read() {
    return Object.fromEntries(Object.entries(this.#sources).map(([name, source]) => [name, source.read()]));
  }

  /** @type {(texts: Texts) => Parsed} */
  parse({ cert = "", key = "", ca = "" }) {
    const chain = this.#sources.cert?.certificates(cert) ?? [];
    const authorities = this.#sources.ca?.certificates(ca) ?? [];
    return { chain, key: (chain[0] && this.#sources.key?.key(key, chain[0])) ?? "", authorities };
  }
}
