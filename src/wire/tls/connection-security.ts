import type { Socket } from "node:net";
import type { PeerCertificate, TLSSocket } from "node:tls";
import { DEVICE_PREFIX, isDeviceName } from "../../base/access/access-names.ts";
import { subjectKey } from "../../base/access/principals.ts";
import { hasBrokerUri, nodeIdsIn } from "./certificate-names.ts";
import type { ClientAuthorities } from "./client-authorities.ts";
import { explainVerification } from "./explain-failure.ts";

/** What TLS has established about an incoming connection. */
export interface ConnectionSecurity {
  readonly isEncrypted: boolean;
  /**
   * The certificate of a user, if an authority in `tls.clientCaFile` has issued it, or of a device, with the role of
   * its fleet. The certificate of a broker names no user.
   */
  readonly certificate:
    | { readonly user: string; readonly expiresMs: number; readonly role?: string; readonly subject?: string }
    | undefined;
  /**
   * Why the certificate that the other side has presented does not count, for example "the certificate has expired".
   */
  readonly certificateProblem?: string;
  /** The node id in the certificate of another broker. Only on the port for brokers. */
  readonly nodeId?: number;
  /** The further node ids for which the certificate of a machine is valid. */
  readonly furtherNodeIds?: readonly number[];
}

/** Returns the node ids that the other side may claim, its own first. Empty without the certificate of a broker. */
export const certifiedNodeIds = ({ nodeId, furtherNodeIds = [] }: ConnectionSecurity): readonly number[] =>
  nodeId === undefined ? [] : [nodeId, ...furtherNodeIds];

/** Who connects to a port. Brokers must present a certificate, clients may, and browsers are not asked for one. */
export type Audience = "brokers" | "clients" | "browsers";

export const PLAINTEXT: ConnectionSecurity = { isEncrypted: false, certificate: undefined };
const ENCRYPTED: ConnectionSecurity = { isEncrypted: true, certificate: undefined };

const AUTHORITIES = Symbol("authorities");
type SecuredSocket = TLSSocket & { [AUTHORITIES]?: ClientAuthorities };

/**
 * Marks a connection whose handshake has also trusted fleets. Unlike an entry in a map, the property is visible through
 * the proxy that HTTP/2 has for a socket.
 */
export function noteAuthorities(socket: SecuredSocket, authorities: ClientAuthorities): void {
  socket[AUTHORITIES] = authorities;
}

const isEncrypted = (socket: Socket): socket is SecuredSocket => "encrypted" in socket && socket.encrypted === true;

/** Reads an open connection whose handshake has ended. */
export function securityOf(socket: Socket, audience: Audience): ConnectionSecurity {
  if (!isEncrypted(socket)) return PLAINTEXT;
  const presented = socket.getPeerCertificate();
  // Without a certificate, Node returns an empty object. It returns null after the connection has closed.
  if (presented?.raw === undefined) return ENCRYPTED;
  const authorities = socket[AUTHORITIES];
  const clientFiles = authorities === undefined ? "tls.clientCaFile" : "tls.clientCaFile or tls.deviceCaFiles";
  if (!socket.authorized)
    return refused(
      explainVerification(String(socket.authorizationError), audience === "brokers" ? "tls.caFile" : clientFiles),
    );
  if (audience === "brokers") {
    const [nodeId, ...furtherNodeIds] = nodeIdsIn(presented.subjectaltname);
    if (nodeId === undefined) return refused("the certificate is not that of a broker");
    return { ...ENCRYPTED, nodeId, ...(furtherNodeIds.length > 0 && { furtherNodeIds }) };
  }
  if (hasBrokerUri(presented.subjectaltname)) return refused("the certificate is that of a broker, and names no user");
  // Node returns an array if the subject has several common names.
  const user: unknown = presented.subject?.CN;
  if (typeof user !== "string" || user === "")
    return refused("the certificate does not have exactly one common name (CN)");
  const expiresMs = Date.parse(presented.valid_to);
  const signer = authorities?.classify(presented.raw);
  if (typeof signer === "string") return refused(signer);
  if (signer?.fleet === undefined)
    return { isEncrypted: true, certificate: { user, expiresMs, subject: subjectOf(presented) } };
  const role = DEVICE_PREFIX + signer.fleet;
  const device = `${role}:${user}`;
  // No rule could lock out a device with such a name.
  if (!isDeviceName(device))
    return refused("the common name (CN) of the device is too long, has a control character, or ends with *");
  return { isEncrypted: true, certificate: { user: device, expiresMs, role } };
}

/** Node returns an array for a type that occurs several times. */
const subjectOf = ({ subject }: PeerCertificate): string =>
  subjectKey(
    Object.entries(subject).flatMap(([type, values]) => [values].flat().map((value) => [type, String(value)] as const)),
  );

const refused = (certificateProblem: string): ConnectionSecurity => ({ ...ENCRYPTED, certificateProblem });
