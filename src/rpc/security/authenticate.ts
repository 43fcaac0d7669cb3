import { QuireError, toQuireError } from "../../base/errors.js";
import { limits } from "../../base/limits.js";
import type { Credentials, Login, LoginConnection } from "../../security/logins/login.js";
import type { Logins } from "../../security/logins/logins.js";
import { RecentMap } from "../../security/logins/recent-map.js";
import { fetchService, queueService } from "../../wire/services.js";
import type { ActiveCall } from "../active-call.js";
import type { CallStep } from "../call-pipeline.js";
import { credentialsOf } from "./call-credentials.js";

export interface AuthenticateOptions {
  /** Whether a call without credentials is refused. Wrong credentials are always refused. */
  readonly isRequired: boolean;
  readonly allowPlaintext: boolean;
}

/** These calls can wait a long time for records, so a revocation ends them like streams. */
const LONG_POLLS: ReadonlySet<string> = new Set([fetchService.Fetch.path, queueService.Take.path]);

/** Sets `context.caller` from the credentials of a call, and ends a stream when they are revoked or expire. */
export function authenticate(logins: Logins, options: AuthenticateOptions): CallStep {
  const connectionOf = loginConnections();
  const accept = (call: ActiveCall, login: Login): void => {
    if (call.hasEnded) return;
    const { user: principal, credential, roles } = login;
    call.context = { ...call.context, caller: { ...call.context.caller, principal, credential, ...(roles && { roles }) } };
    if (call.isStream || LONG_POLLS.has(call.method)) call.onEnd(logins.watch(login, (error) => call.end(error)));
  };
  return (call) => {
    let credentials: Credentials | undefined;
    try {
      credentials = credentialsOf(call, options);
      if (credentials === undefined && options.isRequired) throw credentialsRequired();
    } catch (thrown) {
      logins.reports.refusedUnchecked(toQuireError(thrown), undefined, connectionOf(call));
      throw thrown;
    }
    if (credentials === undefined) return undefined;
    const login = logins.logIn(credentials, connectionOf(call), call.context.signal);
    return login instanceof Promise ? login.then((accepted) => accept(call, accepted)) : accept(call, login);
  };
}

/** Returns a function that returns the same object for all calls of a connection. A connection without TLS is known only by its address. */
function loginConnections(): (call: ActiveCall) => LoginConnection {
  const encrypted = new WeakMap<object, LoginConnection>();
  const plain = new RecentMap<LoginConnection>(limits.connectionsPerServer);
  return ({ connection, context }) => {
    const { address } = context.caller;
    const known = connection.isEncrypted ? encrypted.get(connection) : plain.get(address);
    if (known !== undefined) return known;
    const created = { address, seen: new Set<string>() };
    if (connection.isEncrypted) encrypted.set(connection, created);
    else plain.set(address, created);
    return created;
  };
}

const credentialsRequired = (): QuireError =>
  new QuireError(
    "CREDENTIALS_REQUIRED",
    'this broker requires a login; connect with a password, an API token, a JWT or a client certificate, or run "quire login"',
  );
