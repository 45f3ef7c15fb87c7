// Checks an instance's certificate as a client would, because its operator does not see the clients' errors.

import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";

/** @import { Parsed } from "./files.js" */

const SERVER_AUTH = "1.3.6.1.5.5.7.3.1";

/** In Unix milliseconds. */
export const endOf = (/** @type {X509Certificate} */ certificate) => Date.parse(certificate.validTo);

/** @type {(certificate: X509Certificate, issuer: X509Certificate) => boolean} */
const isIssuedBy = (certificate, issuer) => certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);

/** @type {(certificate: X509Certificate, host: string) => boolean} */
export function covers(certificate, host) {
  return Boolean(isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host, { subject: "never" }));
}

/** @param {X509Certificate} certificate */
export function dateProblem(certificate) {
  if (endOf(certificate) < Date.now()) return "the certificate has expired: renew it";
  return Date.parse(certificate.validFrom) > Date.now() ? "the certificate is not valid yet: check the clocks" : "";
}

/**
 * The instance's certificate and its known issuers, up to the first that is in `ca`.
 *
 * @param {Parsed} parsed
 */
function pathOf({ chain, authorities }) {
  // An authority may be listed both before and after its renewal.
  const known = [...[...authorities].sort((one, other) => endOf(other) - endOf(one)), ...chain];
  const path = chain.slice(0, 1);
  for (const last of path) {
    if (authorities.some(({ raw }) => raw.equals(last.raw))) return { path, isTrusted: true };
    const issuer = known.find((other) => !path.includes(other) && isIssuedBy(last, other));
    if (issuer) path.push(issuer);
  }
  return { path, isTrusted: false };
}

/**
 * The checks that do not depend on the time. `expiry` is in Unix milliseconds, and `problem` is empty if there is none.
 *
 * @type {(parsed: Parsed, roots: string[]) => { expiry: number, problem: string }}
 */
export function audit(parsed, roots) {
  const { path, isTrusted } = pathOf(parsed);
  const isPublic = () =>
    roots.map((root) => new X509Certificate(root)).some((root) => path.some((one) => isIssuedBy(one, root)));
  let problem = "";
  if (path[0]?.keyUsage?.includes(SERVER_AUTH) === false) {
    problem = "the certificate is not valid for a server: add serverAuth to its extendedKeyUsage";
  } else if (parsed.authorities.length > 0 && !isTrusted && !isPublic()) {
    problem = "its issuer is not trusted: add the intermediate certificates to `cert`, or the issuer to `ca`";
  }
  return { expiry: Math.min(...path.map(endOf)), problem };
}
