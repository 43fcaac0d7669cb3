/** Puts the error codes of OpenSSL into words. */

const UNKNOWN_AUTHORITY: ReadonlySet<string> = new Set([
  "CERT_SIGNATURE_FAILURE",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE",
]);

/** Says why the certificate of the other side is not valid. `setting` names the file with the authorities. */
export function explainVerification(code: string, setting: string): string {
  if (UNKNOWN_AUTHORITY.has(code)) return `no authority in ${setting} has issued the certificate`;
  if (code === "CERT_HAS_EXPIRED") return "the certificate or its authority has expired";
  if (code === "CERT_NOT_YET_VALID") return "the certificate is not valid yet; compare the clocks of both machines";
  if (code === "INVALID_PURPOSE") return "the extended key usage of the certificate does not permit this use";
  return `the certificate is not valid (${code})`;
}

/** Says why a handshake has ended with an error. */
export function explainHandshake(error: Error & { readonly code?: string; readonly reason?: string }): string {
  const { code = "", reason = error.message } = error;
  if (code === "ECONNRESET" || code === "EPIPE")
    return "the other side closed the connection; it may not accept this broker's certificate, or may not use TLS";
  if (/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/.test(code))
    return "the other side does not use TLS; give it certificates, or set tls.mode to allow until it has them";
  if (/UNSUPPORTED_PROTOCOL|PROTOCOL_VERSION/.test(code)) return "the other side supports neither TLS 1.2 nor TLS 1.3";
  if (/ALERT_.*(UNKNOWN_CA|CERTIFICATE)/.test(code))
    return `the other side does not accept this broker's certificate (${reason})`;
  return reason;
}
