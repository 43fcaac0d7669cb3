import type { AccessRule, CredentialKind, Quota } from "../../base/access/access.ts";
import { QuireError, type Reason } from "../../base/errors.ts";
import type { SetUserRequest } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { UnaryMethod } from "../../wire/method.ts";
import { securityService } from "../../wire/services.ts";
import { type CallLimits, type Calls, LIMIT_NAMES } from "../connection/calls.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import { checkNames, checkNumber, refuse } from "../options/option-checks.ts";
import { plaintextError } from "../options/security-options.ts";
import { allPages } from "../shared/all-pages.ts";
import {
  type Caller,
  type CreatedToken,
  tokenDescription,
  type UserDescription,
  userDescription,
} from "./security-description.ts";

export interface CreateUserOptions extends CallLimits {
  /** Default: none. The user can then log in with a token or a certificate. */
  readonly password?: string;
  readonly roles?: readonly string[];
  /** For copies of a user: see `UserDescription.notes`. */
  readonly notes?: Readonly<Record<string, string>>;
}

export interface UpdateUserOptions extends CallLimits {
  /** The new password. `null` removes the password. */
  readonly password?: string | null;
  /**
   * The time in milliseconds for which the former password stays valid. Default: 0, which also ends the streams that it
   * has opened.
   */
  readonly keepOldPasswordMs?: number;
  /** Replaces all roles. */
  readonly roles?: readonly string[];
  /** Sets these notes, or removes those with an empty text. */
  readonly notes?: Readonly<Record<string, string>>;
}

export interface CreateTokenOptions extends CallLimits {
  /** Default: the user of this client. */
  readonly user?: string;
  readonly description?: string;
  /** The time in milliseconds for which the token is valid. Default: until it is deleted. */
  readonly lifetimeMs?: number;
  /**
   * Creates an access key, which only RocketMQ clients can use. They take its `id` and its `secret`.
   */
  readonly accessKey?: boolean;
}

/** An access rule. `deny` is false by default, and a rule for the cluster needs no `name`. */
export type RuleOptions = Omit<AccessRule, "deny" | "name"> & Partial<Pick<AccessRule, "deny" | "name">>;

const QUOTA_NUMBERS = [
  "bytesInPerSecond",
  "bytesOutPerSecond",
  "recordsInPerSecond",
  "recordsOutPerSecond",
  "requestsPerSecond",
  "connections",
] as const;
const WHOLE = { value: 0, min: 0, max: Number.MAX_SAFE_INTEGER };
const PAGE_SIZE = 1_000;

/**
 * Administers users, API tokens, access rules and quotas. `Quire.security` is this object. Its methods reject with
 * PERMISSION_DENIED if the client's user lacks the right.
 */
export class Security {
  readonly #calls: Calls;
  readonly #options: ClientOptions;

  /** @internal */
  constructor(calls: Calls, options: ClientOptions) {
    this.#calls = calls;
    this.#options = options;
  }

  /** Whether the connection may carry passwords and tokens. @internal */
  get maySendSecrets(): boolean {
    return this.#options.maySendSecrets;
  }

  /** Returns the user as which this client is logged in, and its rights. */
  async caller(limits: CallLimits = {}): Promise<Caller> {
    const { user, roles, credential, unrestricted, rules } = await this.#calls.call(
      securityService.GetCaller,
      {},
      limits,
    );
    return {
      user,
      roles,
      credential: (credential as CredentialKind) || undefined,
      unrestricted,
      rules: rules.map(accessRule),
    };
  }

  /** Returns the users whose names begin with `prefix`, with their tokens, sorted by name. Default: all users. */
  async users(options: CallLimits & { readonly prefix?: string } = {}): Promise<readonly UserDescription[]> {
    checkNames("users", options, ["prefix", ...LIMIT_NAMES]);
    const pages = await this.#pages(securityService.ListUsers, { namePrefix: options.prefix }, options);
    return pages.flatMap(({ users }) => users.map(userDescription));
  }

  /** @throws QuireError USER_ALREADY_EXISTS, INVALID_NAME; ENCRYPTION_REQUIRED for a password without TLS */
  async createUser(name: string, options: CreateUserOptions = {}): Promise<UserDescription> {
    checkNames("createUser", options, ["password", "roles", "notes", ...LIMIT_NAMES]);
    let mayBeCreated = false;
    try {
      const request = { ...this.#userFields(name, options), mustBeNew: true };
      const { user } = await this.#calls.call(securityService.SetUser, request, this.#limits(options), () => {
        mayBeCreated = true;
      });
      return userDescription(present(user));
    } catch (error) {
      if (!(mayBeCreated && hasReason(error, "USER_ALREADY_EXISTS"))) throw error;
      // The user may also be an older one with another password, which must not be replaced.
      const message = `user ${name} exists, and an attempt without an answer may have created it; check the user, or update it`;
      throw new QuireError("WRITE_OUTCOME_UNKNOWN", message, { cause: error });
    }
  }

  /**
   * Changes the password or the roles of a user. Users may change their own password.
   *
   * @throws QuireError USER_NOT_FOUND, ENCRYPTION_REQUIRED
   */
  async updateUser(name: string, options: UpdateUserOptions): Promise<UserDescription> {
    checkNames("updateUser", options, ["password", "keepOldPasswordMs", "roles", "notes", ...LIMIT_NAMES]);
    const keepOldPasswordMs = checkNumber("keepOldPasswordMs", options.keepOldPasswordMs ?? 0, WHOLE);
    const request = { ...this.#userFields(name, options), keepOldPasswordMs, mustExist: true };
    return userDescription(
      present((await this.#calls.call(securityService.SetUser, request, this.#limits(options))).user),
    );
  }

  /** Deletes a user with its tokens, rules and quotas, and ends its streams. @throws QuireError USER_NOT_FOUND */
  deleteUser(name: string, limits: CallLimits = {}): Promise<void> {
    return this.#delete(securityService.DeleteUser, { name }, limits, "USER_NOT_FOUND");
  }

  /**
   * Creates an API token, which has the rights of its user. Users may create their own tokens.
   *
   * @throws QuireError USER_NOT_FOUND, ENCRYPTION_REQUIRED, WRITE_OUTCOME_UNKNOWN
   */
  async createToken(options: CreateTokenOptions = {}): Promise<CreatedToken> {
    checkNames("createToken", options, ["user", "description", "lifetimeMs", "accessKey", ...LIMIT_NAMES]);
    if (!this.#options.maySendSecrets) throw plaintextError("the token");
    const { user = "", description, accessKey = false } = options;
    if (typeof accessKey !== "boolean")
      refuse("accessKey", "accessKey must be true or false, because the cluster generates the key");
    const lifetimeMs =
      options.lifetimeMs === undefined ? 0 : checkNumber("lifetimeMs", options.lifetimeMs, { ...WHOLE, min: 1 });
    const { token, secret } = await this.#calls.call(
      securityService.CreateToken,
      { user, description, lifetimeMs, accessKey },
      this.#limits(options),
      () => {
        throw new QuireError(
          "WRITE_OUTCOME_UNKNOWN",
          "the answer was lost, and the token may have been created; list the user's tokens before you create another",
        );
      },
    );
    return Object.defineProperty(tokenDescription(present(token)), "secret", { value: secret }) as CreatedToken;
  }

  /**
   * Revokes a token of `user`, by default of this client's user, and ends the streams that it has opened.
   *
   * @throws QuireError TOKEN_NOT_FOUND
   */
  async deleteToken(id: string, options: CallLimits & { readonly user?: string } = {}): Promise<void> {
    checkNames("deleteToken", options, ["user", ...LIMIT_NAMES]);
    await this.#delete(securityService.DeleteToken, { user: options.user, id }, options, "TOKEN_NOT_FOUND");
  }

  /**
   * Returns the rules of one `principal`, such as `user:alice`, with those for its hosts and subjects. Default: all.
   */
  async rules(options: CallLimits & { readonly principal?: string } = {}): Promise<readonly AccessRule[]> {
    checkNames("rules", options, ["principal", ...LIMIT_NAMES]);
    const pages = await this.#pages(securityService.ListRules, { principal: options.principal }, options);
    return pages.flatMap(({ rules }) => rules.map(accessRule));
  }

  /**
   * Adds and removes rules in one step. Returns the numbers of rules that were not present before, and of those that
   * were.
   *
   * @throws QuireError INVALID_FIELD
   */
  async changeRules(
    change: CallLimits & { readonly add?: readonly RuleOptions[]; readonly remove?: readonly RuleOptions[] },
  ): Promise<{ readonly added: number; readonly removed: number }> {
    checkNames("changeRules", change, ["add", "remove", ...LIMIT_NAMES]);
    const { add = [], remove = [] } = change;
    for (const rule of [...add, ...remove]) {
      // A misspelt `deny` would otherwise allow the operation.
      checkNames("a rule", rule, ["principal", "deny", "operation", "resource", "name"]);
      if (typeof (rule.deny ?? false) !== "boolean")
        refuse("deny", `deny is ${JSON.stringify(rule.deny)}; use true or false`);
    }
    const { added, removed } = await this.#calls.call(
      securityService.ChangeRules,
      { add, remove },
      this.#limits(change),
    );
    return { added, removed };
  }

  async quotas(limits: CallLimits = {}): Promise<readonly Quota[]> {
    return (await this.#pages(securityService.ListQuotas, {}, limits)).flatMap(({ quotas }) =>
      quotas.map((quota) => ({ ...quota })),
    );
  }

  /**
   * Replaces the quota of a user, a client id, or both. A limit that is left out does not apply.
   *
   * @throws QuireError INVALID_FIELD
   */
  async setQuota(quota: Partial<Quota>, limits: CallLimits = {}): Promise<void> {
    checkNames("setQuota", quota, ["user", "clientId", ...QUOTA_NUMBERS]);
    for (const name of QUOTA_NUMBERS) checkNumber(name, quota[name] ?? 0, WHOLE);
    await this.#calls.call(securityService.SetQuota, { quota }, this.#limits(limits));
  }

  /** Removes the quota that has exactly this user and client id, if there is one. */
  deleteQuota(
    { user = "", clientId = "" }: Partial<Pick<Quota, "user" | "clientId">>,
    limits: CallLimits = {},
  ): Promise<void> {
    return this.setQuota({ user, clientId }, limits);
  }

  #userFields(name: string, { password, roles, notes }: UpdateUserOptions): Init<SetUserRequest> {
    if (password !== undefined && password !== null) {
      if (typeof password !== "string" || password === "")
        refuse("password", "password must be a text that is not empty");
      if (!this.#options.maySendSecrets) throw plaintextError("the password");
    }
    if (roles !== undefined && !Array.isArray(roles))
      refuse("roles", `roles is ${JSON.stringify(roles)}; use a list of names`);
    return {
      name,
      ...(password !== undefined && { password: password ?? "" }),
      ...(roles !== undefined && { roles: { names: roles } }),
      ...(notes !== undefined && { notes }),
    };
  }

  async #delete<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
    limits: CallLimits,
    missing: Reason,
  ): Promise<void> {
    let mayBeDeleted = false;
    try {
      await this.#calls.call(method, request, this.#limits(limits), () => {
        mayBeDeleted = true;
      });
    } catch (error) {
      if (!(mayBeDeleted && hasReason(error, missing))) throw error;
    }
  }

  #pages<Request, Page extends { readonly nextPageToken: string }>(
    method: UnaryMethod<Request, Page>,
    request: Init<Request>,
    limits: CallLimits,
  ): Promise<Page[]> {
    return allPages((pageToken) => this.#calls.call(method, { ...request, pageSize: PAGE_SIZE, pageToken }, limits));
  }

  #limits({ timeoutMs = this.#options.adminTimeoutMs, signal }: CallLimits): CallLimits {
    return { timeoutMs, ...(signal !== undefined && { signal }) };
  }
}

const hasReason = (error: unknown, reason: Reason): boolean => error instanceof QuireError && error.reason === reason;

const accessRule = (rule: Readonly<Record<keyof AccessRule, string | boolean>>): AccessRule =>
  ({ ...rule }) as AccessRule;

function present<T>(value: T | null): T {
  if (value === null) throw new QuireError("INTERNAL", "the broker's answer is incomplete");
  return value;
}
