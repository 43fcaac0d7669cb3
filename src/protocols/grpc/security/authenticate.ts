import { QuireError, toQuireError } from "../../../base/errors.js";
import { KIB, MIB } from "../../../base/limits.js";
import { type Credentials, callerOf, type Login, type LoginConnection } from "../../../security/logins/login.js";
import type { Logins } from "../../../security/logins/logins.js";
import type { ActiveCall } from "../active-call.js";
import type { CallStep } from "../call-pipeline.js";
import { UndecodedRequest } from "../undecoded-request.js";
import { credentialsOf } from "./call-credentials.js";
import { clientIdOf } from "./client-id.js";
import { LONG_POLLS } from "./method-table.js";

export interface AuthenticateOptions {
  /** Whether a call without credentials is refused. Wrong credentials are always refused. */
  readonly isRequired: boolean;
  readonly allowPlaintext: boolean;
  readonly whenDisconnected: (address: string, closed: () => void) => void;
}

/** The maximum size of the requests that wait for their login. A failed login is slow on purpose, and a stranger must not fill the memory with it. */
const WAITING_BYTES_MAX = 64 * MIB;
/** Requests up to this size always wait, because the limit on calls bounds their memory. */
const SMALL_REQUEST_BYTES = 16 * KIB;

/** Sets `context.caller` from the credentials of a call, and ends a stream when they are revoked or expire. */
export function authenticate(logins: Logins, options: AuthenticateOptions): CallStep {
  const connectionOf = loginConnections(options);
  const wait = waitingRoom();
  const accept = (call: ActiveCall, login: Login): void => {
    if (call.hasEnded) return;
    call.context = { ...call.context, caller: { ...call.context.caller, ...callerOf(login), ...namedClient(call) } };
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
    return login instanceof Promise ? wait(login, requestBytesOf(call)).then((accepted) => accept(call, accepted)) : accept(call, login);
  };
}

const requestBytesOf = ({ request }: ActiveCall): number => (request instanceof UndecodedRequest ? request.length : 0);

function namedClient(call: ActiveCall): { readonly clientId?: string } {
  const clientId = clientIdOf(call);
  return clientId === "" ? {} : { clientId };
}

/** Returns a function that returns the same object for all calls of a connection. */
function loginConnections({ whenDisconnected }: AuthenticateOptions): (call: ActiveCall) => LoginConnection {
  const connections = new Map<string, LoginConnection>();
  return (call) => {
    const { address } = call.context.caller;
    const known = connections.get(address);
    if (known !== undefined) return known;
    const created = { address, ...namedClient(call), seen: new Set<string>() };
    connections.set(address, created);
    whenDisconnected(address, () => connections.delete(address));
    return created;
  };
}

/** Returns a function that waits for a login if there is room for the request. Otherwise the login continues alone, so that a retry need not wait. */
function waitingRoom(): (login: Promise<Login>, requestBytes: number) => Promise<Login> {
  let waitingBytes = 0;
  return (login, requestBytes) => {
    const bytes = requestBytes <= SMALL_REQUEST_BYTES ? 0 : requestBytes;
    if (bytes > 0 && waitingBytes >= WAITING_BYTES_MAX) {
      // `Logins` has reported a refusal already.
      login.catch(() => {});
      const message = `requests of ${waitingBytes} bytes are waiting for their login; try again in a moment`;
      throw new QuireError("THROTTLED", message, { details: { limit: WAITING_BYTES_MAX }, retryAfterMs: 200 });
    }
    waitingBytes += bytes;
    return login.finally(() => {
      waitingBytes -= bytes;
    });
  };
}

const credentialsRequired = (): QuireError =>
  new QuireError(
    "CREDENTIALS_REQUIRED",
    'this broker requires a login; connect with a password, an API token, a JWT or a client certificate, or run "quire login"',
  );
