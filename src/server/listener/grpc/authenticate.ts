import { QuireError } from "../../../base/errors.ts";
import { KIB, MIB } from "../../../base/limits.ts";
import type { ArrivingCall } from "../../../wire/transport.ts";
import { callerOf, type Login, type LoginConnection } from "../../security/logins/login.ts";
import { credentialsToCheck, type LoginMessages, type LoginPolicy } from "../../security/logins/login-policy.ts";
import type { Logins } from "../../security/logins/logins.ts";
import { ActiveCall, type CallStep } from "./active-call.ts";
import { LOGIN_MESSAGES, secretOf } from "./call-credentials.ts";
import { clientIdOf } from "./client-id.ts";
import { isLasting, type MethodRules } from "./method-rules.ts";
import { UndecodedRequest } from "./undecoded-request.ts";

/** How the calls of a protocol carry their secrets. */
export interface CallCredentials {
  readonly secretOf: typeof secretOf;
  readonly messages: LoginMessages;
}

export interface AuthenticateOptions extends Omit<LoginPolicy, "logins"> {
  /** Default: those of Quire's own API. */
  readonly credentials?: CallCredentials;
  readonly rules: MethodRules;
  readonly whenDisconnected: (address: string, closed: () => void) => void;
}

/**
 * The maximum size of the requests that wait for their login. A failed login is slow on purpose, and a stranger must
 * not fill the memory with it.
 */
const WAITING_BYTES_MAX = 64 * MIB;
/** Requests up to this size always wait, because the limit on calls bounds their memory. */
const SMALL_REQUEST_BYTES = 16 * KIB;

/** Sets `context.caller` from the credentials of a call, and ends a stream when they are revoked or expire. */
export function authenticate(logins: Logins, options: AuthenticateOptions): CallStep {
  const connectionOf = loginConnections(options);
  const policy = { ...options, logins };
  const format = options.credentials ?? { secretOf, messages: LOGIN_MESSAGES };
  const wait = waitingRoom();
  const accept = (call: ActiveCall, login: Login): void => {
    if (call.hasEnded) return;
    call.context = { ...call.context, caller: { ...call.context.caller, ...callerOf(login), ...namedClient(call) } };
    if (isLasting(call, options.rules)) call.onEnd(logins.watch(login, (error) => call.end(error)));
  };
  return (call) => {
    const attempt = {
      security: call.connection,
      messages: format.messages,
      connection: () => connectionOf(call),
      readSecret: format.secretOf(call),
    };
    const credentials = credentialsToCheck(policy, attempt);
    if (credentials === undefined) return undefined;
    const login = logins.logIn(credentials, connectionOf(call), call.context.signal);
    return login instanceof Promise
      ? wait(login, requestBytesOf(call)).then((accepted) => accept(call, accepted))
      : accept(call, login);
  };
}

/** Checks the login of a call before its request has arrived. The steps of the call check it again. */
export async function logInEarly(call: ArrivingCall, login: CallStep | undefined): Promise<void> {
  const active = new ActiveCall(call, { isStream: false, remainingMs: () => Number.POSITIVE_INFINITY });
  try {
    await login?.(active);
  } finally {
    active.end();
  }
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

/**
 * Returns a function that waits for a login if there is room for the request. Otherwise the login continues alone, so
 * that a retry need not wait.
 */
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
