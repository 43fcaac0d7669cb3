import type { AccessRule, Quota } from "../../base/access/access.ts";
import type { Author } from "../../base/access/authors.ts";

/** The users, rules and quotas in this broker's copy of the cluster metadata. */
export interface AccessView {
  /** Rises with every change. */
  readonly version: number;
  /** Returns the roles of a stored user. Empty for any other name. */
  rolesOf(user: string): readonly string[];
  /** Returns the rules that have exactly this principal. The array stays the same object until these rules change. */
  rulesOf(principal: string): readonly AccessRule[];
  /** Returns the quota that has exactly this user and client id. */
  quota(of: Pick<Quota, "user" | "clientId">): Quota | undefined;
  readonly quotaCount: number;
  /** Calls `changed` after each change. The returned function ends the calls. */
  watch(changed: () => void): () => void;
}

/** The SCRAM verifiers of one password, each in the text format of RFC 5803. */
export interface PasswordVerifiers {
  readonly sha256: string;
  readonly sha512: string;
}

/**
 * Has at least one verifier. One is missing only after a change through `SetUser.verifiers`, and both only if it is
 * `imported`.
 */
export interface StoredPassword extends Partial<PasswordVerifiers> {
  /** A later password has a higher id. */
  readonly id: number;
  /**
   * Present if the verifiers were set one by one, so that each may belong to another password. Kafka tools set the two
   * SCRAM mechanisms separately, and the broker cannot compare them. A password is checked against both.
   */
  readonly isSeparate?: true;
  /** The verifier of another broker's password, until its first use. SCRAM cannot check it. */
  readonly imported?: string;
}

export interface StoredToken {
  readonly id: string;
  /** The SHA-256 hash of the token, in Base64. Empty for an access key, which therefore matches no bearer token. */
  readonly hash: string;
  /** Present for an access key. Checking a signature needs the secret itself. */
  readonly secret?: string;
  readonly description: string;
  readonly createdMs: number;
  /** In cluster time. 0: never. */
  readonly expiresMs: number;
}

/** A change replaces the object, so an unchanged user stays the same object. */
export interface StoredUser {
  /** Unique. Unlike the name, the id is not used again after the user is deleted. */
  readonly id: number;
  readonly name: string;
  readonly roles: readonly string[];
  readonly password: StoredPassword | undefined;
  /** The password before a rotation. It is valid for new calls until `untilMs`, in cluster time. */
  readonly formerPassword: (StoredPassword & { readonly untilMs: number }) | undefined;
  /** Passwords with a lower id are revoked, which ends their streams. A rotation revokes no password. */
  readonly passwordIdMin: number;
  readonly tokens: readonly StoredToken[];
  /** Texts that a protocol keeps for its tools, by key. They allow nothing. */
  readonly notes?: Readonly<Record<string, string>>;
}

/** An `AccessView` that also shows credentials, and lists its content in no particular order. */
export interface IdentityView extends AccessView {
  /** The denials of a source hold for the copies of its messages, so a new source calls the watchers too. */
  readonly sources: { readonly version: number; of(topic: string): readonly string[] };
  user(name: string): StoredUser | undefined;
  userOfToken(id: string): StoredUser | undefined;
  /** Returns what the metadata has kept of an author whose user was deleted. */
  formerUser(author: Author): FormerUser | undefined;
  users(): Iterable<StoredUser>;
  rules(): Iterable<AccessRule>;
  quotas(): Iterable<Quota>;
}

/** The roles and the own rules that a user had when it was deleted. */
export interface FormerUser extends Pick<StoredUser, "id" | "name" | "roles"> {
  readonly rules: readonly AccessRule[];
}

export interface SetUser {
  readonly kind: "set-user";
  readonly user: string;
  /** Absent: no change. Null: the user has no password. */
  readonly password?: PasswordVerifiers | null;
  /**
   * In place of `password`: sets single verifiers, or removes them with null. Kafka's clients
   * never send the password itself. A verifier that is not named stays, unless a new one replaces a password that was
   * set as a whole.
   */
  readonly verifiers?: { readonly [Hash in keyof PasswordVerifiers]?: string | null };
  /** In place of `password`: see `StoredPassword.imported`. */
  readonly imported?: string;
  /**
   * `password` has the verifiers of the imported password with this id. It revokes nothing,
   * and is ignored if that one is gone.
   */
  readonly replacesImported?: number;
  /** How long the present password stays valid beside the new one. Absent or 0: it is revoked. */
  readonly keepOldPasswordMs?: number;
  /** Absent: no change. */
  readonly roles?: readonly string[];
  /** Sets these notes, or removes them with null. The others stay. */
  readonly notes?: Readonly<Record<string, string | null>>;
  readonly must?: "be-new" | "exist";
  /** The command is refused with CONFLICT unless the user exists and has this `passwordIdMin`. */
  readonly ifPasswordIdMin?: number;
}

export interface DeleteUser {
  readonly kind: "delete-user";
  readonly user: string;
}

export interface CreateToken extends Pick<StoredToken, "id" | "hash" | "secret" | "description"> {
  readonly kind: "create-token";
  readonly user: string;
  /** 0: unlimited. */
  readonly lifetimeMs: number;
}

export interface DeleteToken {
  readonly kind: "delete-token";
  readonly user: string;
  readonly id: string;
}

/** Removes rules, and then adds rules. */
export interface ChangeRules {
  readonly kind: "change-rules";
  readonly add: readonly AccessRule[];
  readonly remove: readonly AccessRule[];
  /**
   * The command is refused with CONFLICT unless this user still has this `userDigest`. It
   * also changes the notes, like `SetUser`.
   */
  readonly of?: { readonly user: string; readonly digest: string } & Pick<SetUser, "notes">;
}

export interface SetQuota {
  readonly kind: "set-quota";
  readonly quota: Quota;
  /** If the quota exists, only these limits change. */
  readonly ifPresent?: Partial<Omit<Quota, "user" | "clientId">>;
}

/** The only secret in any command is that of an access key. */
export type AccessCommand = SetUser | DeleteUser | CreateToken | DeleteToken | ChangeRules | SetQuota;

/** A user without its verifiers, hashes and secrets. */
export interface UserDescription {
  readonly name: string;
  readonly roles: readonly string[];
  readonly hasPassword: boolean;
  readonly tokens: readonly (Omit<StoredToken, "hash" | "secret"> & { readonly accessKey: boolean })[];
  readonly notes?: NonNullable<StoredUser["notes"]>;
}

export const describeUser = ({ name, roles, password, tokens, notes }: StoredUser): UserDescription => ({
  name,
  roles,
  hasPassword: password !== undefined,
  tokens: tokens.map(({ id, description, createdMs, expiresMs, secret }) => ({
    id,
    description,
    createdMs,
    expiresMs,
    accessKey: secret !== undefined,
  })),
  ...(notes && { notes }),
});

/** True for a user that a restore has created, and false for one whose password was removed. */
export const neverHadPassword = ({ id, password, formerPassword, passwordIdMin }: StoredUser): boolean =>
  password === undefined && formerPassword === undefined && passwordIdMin === id;

export interface AccessChange {
  /** The `AccessView.version` that includes the change. */
  readonly version: number;
  /** The user after a change of its password, roles or tokens. */
  readonly user?: UserDescription;
  /** The numbers of rules that `change-rules` has added and removed. */
  readonly added?: number;
  readonly removed?: number;
}

/** Changes users, rules and quotas. Only the controller accepts these requests, like those of `ClusterAdmin`. */
export interface AccessAdmin {
  /**
   * @throws QuireError FEATURE_LEVEL_UNSUPPORTED, USER_NOT_FOUND, USER_ALREADY_EXISTS, TOKEN_NOT_FOUND, QUOTA_EXCEEDED,
   *   CONFLICT
   */
  changeAccess(command: AccessCommand): Promise<AccessChange>;
  /** Returns an `AccessView.version` that includes every change that was acknowledged before the call. */
  newestAccessVersion(): Promise<number>;
}
