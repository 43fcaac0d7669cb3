import type { CredentialKind } from "../../../base/access/access.ts";
import type { QuireError } from "../../../base/errors.ts";
import type { Metrics } from "../../../base/ports.ts";
import type { IdentityView } from "../../../core/cluster/access-info.ts";
import type { Audit } from "../audit.ts";
import { idOfToken } from "./api-token.ts";
import type { Credentials, Login, LoginConnection } from "./login.ts";

/** A connection that uses more credentials, such as that of a proxy, logs in again with those that were forgotten. */
const SEEN_MAX = 64;

export interface LoginReportsOptions {
  readonly access: IdentityView;
  readonly audit: Audit;
  readonly metrics: Metrics;
}

/** Writes logins and refusals to the audit log, and counts them. */
export class LoginReports {
  readonly #options: LoginReportsOptions;

  constructor(options: LoginReportsOptions) {
    this.#options = options;
  }

  /** Reports a login, unless the connection has used these credentials before. */
  accepted({ user, credential, roles, tokenId, key }: Login, connection: LoginConnection): void {
    if (!isFirst(key, connection)) return;
    this.#options.metrics.counter("quire_logins_total", { credential }).add();
    const caller = { principal: user, credential, ...originOf(connection), ...(roles && { roles }) };
    this.#options.audit({ event: "login", caller, fields: tokenId === undefined ? {} : { tokenId } });
  }

  /** Reports credentials that were checked and not accepted. */
  refused(error: QuireError, credentials: Credentials, connection: LoginConnection): void {
    const { kind: credential } = credentials;
    this.#count(error, credential);
    const caller = { principal: this.#userOf(credentials), credential, ...originOf(connection) };
    this.#options.audit({ event: "login-refused", caller, fields: { reason: error.reason, problem: error.message } });
  }

  /**
   * Reports a refusal that has needed no check. Such refusals are not slowed down, so the audit log has each reason
   * only once for each connection.
   */
  refusedUnchecked(error: QuireError, credential: CredentialKind | undefined, connection: LoginConnection): void {
    this.#count(error, credential);
    if (!isFirst(error.reason, connection)) return;
    const caller = { principal: undefined, ...originOf(connection), ...(credential && { credential }) };
    this.#options.audit({ event: "login-refused", caller, fields: { reason: error.reason, problem: error.message } });
  }

  #count({ reason }: QuireError, credential: CredentialKind | undefined): void {
    this.#options.metrics.counter("quire_logins_refused_total", { credential: credential ?? "none", reason }).add();
  }

  /**
   * A name that was sent with a password counts only if the user exists, because it may be a password in the wrong
   * field.
   */
  #userOf(credentials: Credentials): string | undefined {
    const { access } = this.#options;
    if (credentials.kind === "certificate") return credentials.user;
    if ("signedMs" in credentials) return access.userOfToken(credentials.id)?.name;
    return (
      credentials.kind === "password"
        ? access.user(credentials.user)
        : access.userOfToken(idOfToken(credentials.secret) ?? "")
    )?.name;
  }
}

const originOf = ({ address, clientId }: LoginConnection) => ({ address, ...(clientId !== undefined && { clientId }) });

function isFirst(key: string, { seen }: LoginConnection): boolean {
  if (seen.has(key)) return false;
  if (seen.size >= SEEN_MAX) seen.clear();
  seen.add(key);
  return true;
}
