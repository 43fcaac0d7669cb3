/** Explains why a client could not establish TLS with a broker. */
import { X509Certificate } from "node:crypto";
import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";

/** The values of `details.problem` in an error TLS_FAILED. */
export type TlsProblem =
  | "unknown-authority"
  | "wrong-host-name"
  | "expired"
  | "not-yet-valid"
  | "invalid-certificate"
  | "client-certificate-refused"
  | "not-tls";

const UNKNOWN_AUTHORITY =
  /^(UNABLE_TO_(GET_ISSUER_CERT|VERIFY_LEAF)|SELF_SIGNED_CERT|DEPTH_ZERO_SELF_SIGNED|CERT_SIGNATURE_FAILURE|CERT_UNTRUSTED)/;
const INVALID_CERTIFICATE = /^(CERT_|INVALID_(CA|PURPOSE)|PATH_LENGTH_EXCEEDED)/;
const CERTIFICATE_ALERT = /ALERT_(UNKNOWN_CA|ACCESS_DENIED|\w*CERTIFICATE)/;
const NOT_TLS = /wrong version number|packet length too long/;

export const tlsFailure = (address: string, problem: TlsProblem, why: string): QuireError =>
  new QuireError("TLS_FAILED", `TLS with the broker at ${address} failed: ${why}`, { details: { address, problem } });

/**
 * Returns the explanation for an error of a TLS socket. Returns undefined for a failure of the network, such as a
 * reset.
 *
 * @param cert the client's certificate as PEM text
 */
export function explainTlsError(
  address: string,
  error: NodeJS.ErrnoException & { reason?: string },
  cert: string | undefined,
): QuireError | undefined {
  const { code = "", message } = error;
  const failure = (problem: TlsProblem, why: string): QuireError => tlsFailure(address, problem, why);
  if (UNKNOWN_AUTHORITY.test(code)) {
    return failure(
      "unknown-authority",
      "its certificate is from an unknown authority; set caFile to the certificate of the cluster's authority",
    );
  }
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") {
    return failure(
      "wrong-host-name",
      `its certificate is for other host names (${error.reason?.trim()}); use one of these names, or set serverName`,
    );
  }
  if (code === "CERT_HAS_EXPIRED")
    return failure(
      "expired",
      "its certificate or that of its authority has expired; renew it, or correct this machine's clock",
    );
  if (code === "CERT_NOT_YET_VALID")
    return failure("not-yet-valid", "its certificate is not valid yet; correct this machine's clock");
  if (INVALID_CERTIFICATE.test(code))
    return failure("invalid-certificate", `its certificate is invalid (${message}); give the broker a new one`);
  if (CERTIFICATE_ALERT.test(code)) return certificateRefused(address, cert);
  if (NOT_TLS.test(message))
    return failure("not-tls", "it does not use TLS; connect without TLS, or set tls.mode on the broker");
  return undefined;
}

export function certificateRefused(address: string, cert: string | undefined): QuireError {
  const failure = (why: string): QuireError => tlsFailure(address, "client-certificate-refused", why);
  if (cert === undefined) return failure("it requires a client certificate; set certFile and keyFile");
  const { subject, validTo } = new X509Certificate(cert);
  const refused = `it does not accept the client certificate (${subject?.replaceAll("\n", ", ")})`;
  if (Date.parse(validTo) < systemClock.wallMs())
    return failure(`${refused}, which expired at ${new Date(validTo).toISOString()}; renew it`);
  return failure(`${refused}; use a user's certificate from an authority in the broker's tls.clientCaFile`);
}
