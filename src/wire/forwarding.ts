/** The headers of a request that one broker forwards to another. */
import { Metadata } from "@grpc/grpc-js";
import type { CredentialKind } from "../base/access/access.ts";
import type { Caller } from "../base/call-context.ts";

/**
 * The header that marks a forwarded request. The broker that receives the request answers or refuses it, and does not
 * forward it again.
 */
export const FORWARDED_KEY = "quire-forwarded";
/** The header with the address of the original caller. */
const ADDRESS_KEY = "quire-caller";
/** The header with the principal of the original caller, in UTF-8. Absent for a caller without identity. */
const PRINCIPAL_KEY = "quire-caller-principal-bin";
/** The header with the kind of the original caller's credentials. */
const CREDENTIAL_KEY = "quire-caller-credential";
/** The header with the roles from the original caller's JWT or fleet, as a JSON array. */
const ROLES_KEY = "quire-caller-roles-bin";
/** Present if the original caller may have further roles. */
const UNKNOWN_ROLES_KEY = "quire-caller-unknown-roles";
/** The header with the subject of the original caller's certificate. */
const SUBJECT_KEY = "quire-caller-subject-bin";

/**
 * The header with which a client names the advertised address of the broker that is to answer. Any other broker passes
 * the call on.
 */
export const DESTINATION_KEY = "quire-broker";
/** The headers of a client that such a stream keeps. */
const TUNNELLED_KEYS = [DESTINATION_KEY, "quire-client-id", "quire-throttle-notices"];

export function tunnelHeaders(received: Metadata): Metadata {
  const headers = new Metadata();
  for (const key of TUNNELLED_KEYS) for (const value of received.get(key).slice(0, 1)) headers.set(key, value);
  return headers;
}

export const isTunnelled = (headers: Metadata): boolean => headers.get(DESTINATION_KEY).length > 0;

export function forwardingHeaders(caller?: Caller, headers: Metadata = new Metadata()): Metadata {
  headers.set(FORWARDED_KEY, "1");
  if (caller !== undefined && caller.address !== "") headers.set(ADDRESS_KEY, caller.address);
  if (caller?.principal !== undefined) headers.set(PRINCIPAL_KEY, Buffer.from(caller.principal));
  if (caller?.credential !== undefined) headers.set(CREDENTIAL_KEY, caller.credential);
  if (caller?.roles !== undefined) headers.set(ROLES_KEY, Buffer.from(JSON.stringify(caller.roles)));
  if (caller?.hasUnknownRoles) headers.set(UNKNOWN_ROLES_KEY, "1");
  if (caller?.subject !== undefined) headers.set(SUBJECT_KEY, Buffer.from(caller.subject));
  return headers;
}

export const isForwarded = (headers: Metadata): boolean => headers.get(FORWARDED_KEY).length > 0;

/**
 * Returns the original caller; undefined if the headers do not name the caller. Only the server for brokers may use
 * this function, because clients could send these headers too.
 */
export function forwardedCaller(headers: Metadata): Caller | undefined {
  const [address] = headers.get(ADDRESS_KEY);
  const [principal] = headers.get(PRINCIPAL_KEY);
  if (address === undefined && principal === undefined) return undefined;
  const [credential] = headers.get(CREDENTIAL_KEY);
  const [roles] = headers.get(ROLES_KEY);
  const [subject] = headers.get(SUBJECT_KEY);
  return {
    address: address?.toString() ?? "",
    principal: principal?.toString(),
    ...(credential !== undefined && { credential: credential.toString() as CredentialKind }),
    ...(roles !== undefined && { roles: JSON.parse(roles.toString()) as string[] }),
    ...(headers.get(UNKNOWN_ROLES_KEY).length > 0 && { hasUnknownRoles: true }),
    ...(subject !== undefined && { subject: subject.toString() }),
  };
}
