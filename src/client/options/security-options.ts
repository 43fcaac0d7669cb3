import { resolve } from "node:path";
import { joinBasic } from "../../base/access/basic-credentials.ts";
import { QuireError } from "../../base/errors.ts";
import { type ClientTls, loadClientTls } from "../../wire/channel/client-tls.ts";
import { checkNames, refuse } from "./option-checks.ts";

/**
 * Certificates and keys are in PEM format. Files are read again for each new connection, so they can be renewed while
 * the client runs.
 */
export interface TlsOptions {
  /**
   * The certificates of the authorities that sign the brokers' certificates. Default: the authorities that Node trusts.
   */
  readonly ca?: string | Uint8Array | undefined;
  /**
   * The client's certificate. It logs the client in as the user in its common name, unless a password, token or JWT is
   * given.
   */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of the client's certificate. */
  readonly key?: string | Uint8Array | undefined;
  /** A file with the content of `ca`. */
  readonly caFile?: string | undefined;
  /** A file with the content of `cert`. */
  readonly certFile?: string | undefined;
  /** A file with the content of `key`. */
  readonly keyFile?: string | undefined;
  /** The name that the certificate of every broker must contain. Default: the host in the broker's address. */
  readonly serverName?: string | undefined;
}

/**
 * A secret, or a function that returns the current one. The client calls the function again when a broker refuses the
 * secret, and before a JWT expires. Calls and streams then continue with the new secret.
 */
export type Secret = string | (() => string | PromiseLike<string>);

/** The options of `connect` for encryption and login. At most one of `password`, `token` and `jwt` can be given. */
export interface SecurityOptions {
  /** Encrypts all connections. `true` is the same as `{}`. Default: false. */
  readonly tls?: boolean | TlsOptions | undefined;
  /** The name of the user whose `password` is given. */
  readonly user?: string | undefined;
  readonly password?: Secret | undefined;
  /** An API token, from `quire token create` or `Security.createToken`. */
  readonly token?: Secret | undefined;
  /** A JWT from the cluster's OpenID Connect provider. */
  readonly jwt?: Secret | undefined;
  /** Whether secrets may be sent without TLS, where others on the network can read them. Default: false. */
  readonly allowPlaintext?: boolean | undefined;
  /**
   * Names this program for quotas and for operators: 1 to 128 visible ASCII characters. Default: the host name and the
   * process id.
   */
  readonly clientId?: string | undefined;
}

/** The source of the header `authorization`. */
export interface Login {
  /** Whether a further call of `header` can return another value. */
  readonly isRenewable: boolean;
  /** @param refused the last value, if a broker has refused it */
  readonly header: (refused?: string) => Promise<string>;
}

/** Secrets are behind functions, so that neither a log nor `console.log` can show them. */
export interface ResolvedSecurity {
  readonly tls: (() => ClientTls) | undefined;
  readonly login: Login | undefined;
  readonly maySendSecrets: boolean;
  /** Empty for the default. */
  readonly clientId: string;
}

/** @internal */
export const SECURITY_NAMES = ["tls", "user", "password", "token", "jwt", "allowPlaintext", "clientId"];
const PEM_NAMES = ["ca", "cert", "key"] as const;
const SECRET_NAMES = ["password", "token", "jwt"] as const;

/**
 * No message repeats a value that may be a secret.
 *
 * @throws QuireError INVALID_SETTING, ENCRYPTION_REQUIRED
 * @internal
 */
export function resolveSecurity(given: SecurityOptions): ResolvedSecurity {
  const { allowPlaintext = false, clientId } = given;
  if (typeof allowPlaintext !== "boolean") refuse("allowPlaintext", "allowPlaintext must be true or false");
  if (clientId !== undefined && !(typeof clientId === "string" && /^[!-~]{1,128}$/.test(clientId))) {
    refuse("clientId", `clientId is ${JSON.stringify(clientId)}; use 1 to 128 visible ASCII characters`);
  }
  const tls =
    given.tls === undefined || given.tls === false ? undefined : resolveTls(given.tls === true ? {} : given.tls);
  const login = resolveLogin(given);
  const maySendSecrets = tls !== undefined || allowPlaintext;
  if (login !== undefined && !maySendSecrets) throw plaintextError("the credentials");
  return { tls: tls && (() => tls), login, maySendSecrets, clientId: clientId ?? "" };
}

/** @internal */
export const plaintextError = (what: string): QuireError =>
  new QuireError(
    "ENCRYPTION_REQUIRED",
    `${what} would cross the network unencrypted; set tls, or allowPlaintext if the network is trusted`,
  );

function resolveTls(given: TlsOptions): ClientTls {
  checkNames("tls", given, [...PEM_NAMES, ...PEM_NAMES.map((name) => `${name}File`), "serverName"]);
  const tls: { -readonly [Name in keyof ClientTls]: string } = {};
  for (const name of PEM_NAMES) {
    const pem = given[name];
    const file = given[`${name}File`];
    if (pem !== undefined && file !== undefined)
      refuse(`tls.${name}`, `tls has both ${name} and ${name}File; use one of them`);
    if (pem !== undefined)
      tls[name] = pem instanceof Uint8Array ? Buffer.from(pem).toString() : checkText(`tls.${name}`, pem);
    if (file === undefined) continue;
    if (checkText(`tls.${name}File`, file).includes("-----"))
      refuse(`tls.${name}File`, `tls.${name}File must be a path; for PEM text, use tls.${name}`);
    tls[`${name}File`] = resolve(file);
  }
  if (given.serverName !== undefined) tls.serverName = checkText("tls.serverName", given.serverName);
  if (((tls.cert ?? tls.certFile) === undefined) !== ((tls.key ?? tls.keyFile) === undefined)) {
    refuse("tls", "a client certificate and its key belong together; set both certFile and keyFile");
  }
  try {
    loadClientTls(tls);
  } catch (thrown) {
    refuse("tls", (thrown as Error).message);
  }
  return tls;
}

function resolveLogin(given: SecurityOptions): Login | undefined {
  const { user } = given;
  const [name, second] = SECRET_NAMES.filter((each) => given[each] !== undefined);
  if (second !== undefined) refuse(second, `both ${name} and ${second} are given; use one of them`);
  if (user !== undefined && name !== "password")
    refuse("user", "user needs a password; a token, a JWT and a certificate name their user themselves");
  if (name === undefined) return undefined;
  if (name === "password" && (typeof user !== "string" || user === ""))
    refuse("user", "password needs user, a name that is not empty");
  const toHeader = (value: unknown): string => {
    const text = checkText(name, value);
    if (name === "password")
      return `Basic ${Buffer.from(joinBasic({ user: user ?? "", password: text })).toString("base64")}`;
    // A token from a file often ends with a newline. grpc-js refuses other characters with an error that contains the
    // whole value.
    return /^[!-~]+$/.test(text.trim())
      ? `Bearer ${text.trim()}`
      : refuse(name, `${name} must consist of visible ASCII characters, without "Bearer "`);
  };
  const secret = given[name];
  if (typeof secret === "function") return { isRenewable: true, header: async () => toHeader(await secret()) };
  const header = toHeader(secret);
  return { isRenewable: false, header: async () => header };
}

const checkText = (name: string, value: unknown): string =>
  typeof value === "string" && value !== "" ? value : refuse(name, `${name} must be a text that is not empty`);
