// The option `tls`: an instance's certificate, and whom it trusts. `transport-ws/src/native/tls/` has the same rules.

import { readFileSync } from "node:fs";
import nodeTls from "node:tls";

import { invalid, messageOf } from "../../common/errors.js";
import { Acceptor } from "./acceptor.js";
import { audit, covers, dateProblem } from "./audit.js";
import { Files } from "./files.js";

/** @import { Parsed } from "./files.js" */
/** @typedef {{ host: string, port: number }} Address */

const DAY = 86_400_000;

/** It warns on each of this many days before the certificate expires. */
const WARN_DAYS = 7;

/** The roots that the runtime trusts by default. Naming any other would replace them. */
function defaultRoots() {
  const { getCACertificates } = /** @type {{ getCACertificates?: () => string[] }} */ (nodeTls);
  if (getCACertificates) return getCACertificates();
  try {
    return [...nodeTls.rootCertificates, readFileSync(process.env.NODE_EXTRA_CA_CERTS ?? "", "utf8")];
  } catch {
    return [...nodeTls.rootCertificates];
  }
}

/** @param {Parsed} parsed */
function prepare(parsed) {
  const { chain, key, authorities } = parsed;
  const roots = defaultRoots();
  const ca = [...roots, ...(authorities.length > 0 ? authorities : chain).map(String)];
  try {
    // A native node also accepts an intermediate authority as a root.
    const trust = nodeTls.createSecureContext({ ca, allowPartialTrustChain: true });
    const acceptor = key ? new Acceptor({ cert: chain.join("\n"), key }) : undefined;
    return { own: chain[0], trust, acceptor, ...audit(parsed, roots) };
  } catch (error) {
    throw invalid(`options.tls: this runtime cannot use the certificate or its key: ${messageOf(error)}`);
  }
}

/** Turns `host:port` into a `wss://` URL. */
export const defaultToTls = (/** @type {string} */ peer) => (peer.includes("://") ? peer : `wss://${peer}`);

export class Tls {
  /** @type {string | undefined} The DNS name that stands for all instances. Its certificate counts at any address. */
  sharedName;

  #files;
  /** The contents of the files in use, as JSON. */
  #inUse;
  #current;
  /** Why the files' present contents cannot be used, or empty. */
  #failure = "";
  /** Whether the certificate is valid for any address of the listener. */
  #isNamed = true;
  /** @type {string[]} The warnings of the last check. */
  #warned = [];

  /** @param {object} options */
  constructor(options) {
    this.#files = new Files(options);
    const texts = this.#files.read();
    this.#inUse = JSON.stringify(texts);
    // An expired certificate is accepted here: there is no better one, and the instance can still dial and vote.
    this.#current = prepare(this.#files.parse(texts));
  }

  /** `undefined` without a certificate. */
  get acceptor() {
    return this.#current.acceptor;
  }

  /** @returns {nodeTls.ConnectionOptions} */
  get connectOptions() {
    const { sharedName } = this;
    return {
      secureContext: this.#current.trust,
      rejectUnauthorized: true,
      checkServerIdentity(host, certificate) {
        const isShared = sharedName && !nodeTls.checkServerIdentity(sharedName, certificate);
        return isShared ? undefined : nodeTls.checkServerIdentity(host, certificate);
      },
    };
  }

  /** For the metrics. `expiry` is in Unix seconds, and `undefined` without a certificate. */
  get status() {
    const { own, expiry } = this.#current;
    return { expiry: own && expiry / 1000, isValid: !this.#failure && !this.#problem() };
  }

  /** @type {(addresses: Address[]) => Address[]} Keeps those at which peers accept the certificate. */
  choose(addresses) {
    const { own } = this.#current;
    const isShared = own && this.sharedName && covers(own, this.sharedName);
    const covered = addresses.filter(({ host }) => !own || isShared || covers(own, host));
    this.#isNamed = covered.length > 0 || addresses.length === 0;
    return covered;
  }

  /** Uses changed files for new connections, unless they are invalid. */
  reload() {
    this.#failure = "";
    try {
      const texts = this.#files.read();
      if (JSON.stringify(texts) === this.#inUse) return;
      const parsed = this.#files.parse(texts);
      const isRenewed = parsed.chain[0]?.fingerprint256 !== this.#current.own?.fingerprint256;
      this.#failure = isRenewed && parsed.chain[0] ? dateProblem(parsed.chain[0]) : "";
      if (!this.#failure) [this.#current, this.#inUse] = [prepare(parsed), JSON.stringify(texts)];
    } catch (error) {
      this.#failure = messageOf(error);
    }
  }

  /** Returns the warnings that the last call has not returned. */
  newWarnings() {
    const [problem, days] = [this.#problem(), Math.ceil((this.#current.expiry - Date.now()) / DAY)];
    const warned = this.#warned;
    this.#warned = [
      this.#failure && `keeping the previous certificate: ${this.#failure}`,
      problem && `clients will reject this instance's certificate: ${problem}`,
      days > 0 && days <= WARN_DAYS ? `the certificate or its issuer expires within ${days * 24} hours: renew it` : "",
    ].filter(Boolean);
    return this.#warned.filter((warning) => !warned.includes(warning));
  }

  #problem() {
    const { own, expiry, problem } = this.#current;
    if (!own) return "";
    const issuer = expiry < Date.now() ? "an issuer's certificate has expired: renew the chain" : "";
    const name = this.#isNamed ? "" : "it is valid for none of this instance's addresses: add a subjectAltName";
    return dateProblem(own) || issuer || problem || name;
  }
}
