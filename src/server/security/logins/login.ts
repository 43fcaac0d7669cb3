import type { CredentialKind } from "../../../base/access/access.ts";
import type { Caller } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";

export interface PasswordCredentials {
  readonly kind: "password";
  readonly user: string;
  readonly password: string;
}

/** Shows that the client knows a password, without containing it. */
export interface ScramCredentials {
  readonly kind: "password";
  readonly user: string;
  readonly hash: "sha256" | "sha512";
  /** Whether the client's proof fits a stored verifier. */
  proves(verifier: string): boolean;
}

/** Shows that the client knows the secret of an access key, without containing it. */
export interface SignedCredentials {
  readonly kind: "token";
  /** Unchecked, and never logged, because it may be the secret in the wrong field. */
  readonly id: string;
  /** The time that the client has signed. It may be local time. Undefined in a protocol that signs none. */
  readonly signedMs: number | undefined;
  isSignedWith(secret: string): boolean;
}

/** A client certificate that TLS has verified. */
export interface CertificateCredentials {
  readonly kind: "certificate";
  readonly user: string;
  readonly expiresMs: number;
  /** Present for a device: the role of the fleet whose authority has issued the certificate. */
  readonly role?: string;
  /** As `subjectKey` returns it. Absent for a device. */
  readonly subject?: string;
}

/** What a client presents, in any protocol. */
export type Credentials =
  | PasswordCredentials
  | ScramCredentials
  | SignedCredentials
  | CertificateCredentials
  | { readonly kind: "token" | "jwt"; readonly secret: string };

/** Credentials that were accepted. */
export interface Login {
  readonly user: string;
  readonly credential: CredentialKind;
  /** The roles that a JWT names, or the role of a device. */
  readonly roles?: readonly string[];
  /** Present if the user of a JWT may have further roles. */
  readonly hasUnknownRoles?: true;
  readonly subject?: string;
  /** The id of an API token. */
  readonly tokenId?: string;
  /** When an API token or a JWT expires, in cluster time. Absent if it never does. */
  readonly expiresMs?: number;
  /** Differs between credentials. It is no secret. */
  readonly key: string;
  /** Returns the error with which the streams of this login must end; undefined while they may continue. */
  refusal(): QuireError | undefined;
}

/** A client's connection. Its protocol keeps one such object for each connection. */
export interface LoginConnection {
  /** The client's `host:port`. */
  readonly address: string;
  /** The client id in the first call of the connection. */
  readonly clientId?: string;
  /** Whether the login may wait in the `FleetQueue`. */
  readonly isOfFleet?: boolean;
  /**
   * The keys of the latest logins on this connection, and of refusals that are audited only once. `Logins` maintains
   * it.
   */
  readonly seen: Set<string>;
}

/**
 * Returns the credentials that TLS has established; undefined without a certificate.
 *
 * @throws QuireError CREDENTIALS_REFUSED, CREDENTIALS_EXPIRED
 */
export function certificateOf(connection: {
  readonly certificate: Omit<CertificateCredentials, "kind"> | undefined;
  readonly certificateProblem?: string;
}): CertificateCredentials | undefined {
  const { certificate, certificateProblem: problem } = connection;
  if (certificate !== undefined) return { kind: "certificate", ...certificate };
  if (problem === undefined) return undefined;
  const message = `the client certificate is not accepted: ${problem}`;
  throw problem.includes("expired")
    ? new QuireError("CREDENTIALS_EXPIRED", message)
    : new QuireError("CREDENTIALS_REFUSED", message, { details: { problem } });
}

/** Returns the fields of a `Caller` that follow from its login. */
export const callerOf = ({
  user,
  credential,
  roles,
  hasUnknownRoles,
  subject,
}: Login): Omit<Caller, "address" | "clientId"> => ({
  principal: user,
  credential,
  ...(roles && { roles }),
  ...(hasUnknownRoles && { hasUnknownRoles }),
  ...(subject !== undefined && { subject }),
});

export const credentialsRefused = (message: string): QuireError => new QuireError("CREDENTIALS_REFUSED", message);

export const credentialsExpired = (what: string, expiresMs: number, remedy: string): QuireError =>
  new QuireError(
    "CREDENTIALS_EXPIRED",
    `${what} expired at ${new Date(Math.max(0, expiresMs)).toISOString()}; ${remedy}`,
  );
