import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { hasBrokerUri, nodeIdIn } from "./certificate-names.js";
import { explainVerification } from "./explain-failure.js";

/** What TLS has established about an incoming connection. */
export interface ConnectionSecurity {
  readonly isEncrypted: boolean;
  /** The certificate of a user, if an authority in `tls.clientCaFile` has issued it. The certificate of a broker names no user. */
  readonly certificate: { readonly user: string; readonly expiresMs: number } | undefined;
  /** Why the certificate that the other side has presented does not count, for example "the certificate has expired". */
  readonly certificateProblem?: string;
  /** The node id in the certificate of another broker. Only on the port for brokers. */
  readonly nodeId?: number;
}

/** Who connects to a port. Brokers must present a certificate, clients may, and browsers are not asked for one. */
export type Audience = "brokers" | "clients" | "browsers";

export const PLAINTEXT: ConnectionSecurity = { isEncrypted: false, certificate: undefined };
const ENCRYPTED: ConnectionSecurity = { isEncrypted: true, certificate: undefined };

const isEncrypted = (socket: Socket): socket is TLSSocket => "encrypted" in socket && socket.encrypted === true;

/** Reads an open connection whose handshake has ended. */
export function securityOf(socket: Socket, audience: Audience): ConnectionSecurity {
  if (!isEncrypted(socket)) return PLAINTEXT;
  const presented = socket.getPeerCertificate();
  // Without a certificate, Node returns an empty object. It returns null after the connection has closed.
  if (presented?.raw === undefined) return ENCRYPTED;
  if (!socket.authorized) return refused(explainVerification(String(socket.authorizationError), audience === "brokers" ? "tls.caFile" : "tls.clientCaFile"));
  if (audience === "brokers") {
    const nodeId = nodeIdIn(presented.subjectaltname);
    return nodeId === undefined ? refused("the certificate is not that of a broker") : { ...ENCRYPTED, nodeId };
  }
  if (hasBrokerUri(presented.subjectaltname)) return refused("the certificate is that of a broker, and names no user");
  // Node returns an array if the subject has several common names.
  const user: unknown = presented.subject?.CN;
  if (typeof user !== "string" || user === "") return refused("the certificate does not have exactly one common name (CN)");
  return { isEncrypted: true, certificate: { user, expiresMs: Date.parse(presented.valid_to) } };
}

const refused = (certificateProblem: string): ConnectionSecurity => ({ ...ENCRYPTED, certificateProblem });
