// What to do about a connection that has failed because of TLS.

/** @type {[RegExp, string][]} Patterns for an error's code and message. */
const REASONS = [
  [/wrong.version.number/i, "it does not use TLS: give every instance `tls`, or none"],
  [/Unexpected server response: 400/, "it answers with status 400: if it uses TLS, give this instance `tls` too"],
  [/CERT_HAS_EXPIRED/, "its certificate or an issuer's has expired: renew it, or check this machine's clock"],
  [/CERT_NOT_YET_VALID/, "its certificate is not valid yet: check the clocks"],
  [/CERT_ALTNAME_INVALID/, "its certificate is not valid for this address: add that to its subjectAltName"],
  [/INVALID_PURPOSE/, "its certificate is not valid for a server: add serverAuth to its extendedKeyUsage"],
  [
    /UNABLE_TO_(VERIFY|GET_ISSUER)|SELF_SIGNED|CERT_UNTRUSTED|CERT_SIGNATURE_FAILURE/,
    "its certificate is not trusted: give its issuer's certificate as `tls.ca`",
  ],
];

/** @param {Error & { code?: unknown }} error */
export function explain({ code, message }) {
  return REASONS.find(([pattern]) => pattern.test(`${String(code)} ${message}`))?.[1];
}
