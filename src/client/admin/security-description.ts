import type { AccessRule, CredentialKind } from "../../base/access/access.ts";

/** The identity and the rights of a client. */
export interface Caller {
  /** Empty for a client that is not logged in. */
  readonly user: string;
  readonly roles: readonly string[];
  /** Undefined for a client that is not logged in. */
  readonly credential: CredentialKind | undefined;
  /** Whether the client may do everything, regardless of rules. */
  readonly unrestricted: boolean;
  /** The rules that apply to the client. */
  readonly rules: readonly AccessRule[];
}

export interface UserDescription {
  readonly name: string;
  /** A role is a group of users that rules can name. */
  readonly roles: readonly string[];
  readonly hasPassword: boolean;
  readonly tokens: readonly TokenDescription[];
  /** Texts that a protocol keeps for its tools, such as the expressions of RabbitMQ's permissions. Absent if empty. */
  readonly notes?: Readonly<Record<string, string>>;
}

/** An API token without its secret. Times are in milliseconds since 1970. */
export interface TokenDescription {
  readonly id: string;
  readonly description: string;
  readonly createdMs: number;
  /** Undefined if the token is valid until it is revoked. */
  readonly expiresMs: number | undefined;
  /** True for an access key of RocketMQ clients, and otherwise absent. */
  readonly accessKey?: boolean;
}

export interface CreatedToken extends TokenDescription {
  /**
   * The value for the option `token` of `connect`, or the secret of an access key. It is shown only once, and not
   * enumerable, so logs and JSON omit it.
   */
  readonly secret: string;
}

/** @internal */
export const tokenDescription = ({
  id,
  description,
  createdMs,
  expiresMs,
  accessKey,
}: TokenDescription): TokenDescription => ({
  id,
  description,
  createdMs,
  expiresMs: expiresMs || undefined,
  ...(accessKey && { accessKey }),
});

/** @internal */
export const userDescription = ({
  name,
  roles,
  hasPassword,
  tokens,
  notes = {},
}: UserDescription): UserDescription => ({
  name,
  roles,
  hasPassword,
  tokens: tokens.map(tokenDescription),
  ...(Object.keys(notes).length > 0 && { notes: { ...notes } }),
});
