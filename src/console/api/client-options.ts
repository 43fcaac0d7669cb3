import { MIB } from "../../base/limits.ts";
import type { ConnectOptions } from "../../client/index.ts";
import type { ConsoleSecurity } from "../console-security.ts";
import type { Credentials } from "./login/credentials.ts";

const CONNECT_TIMEOUT_MS = 5_000;
/**
 * Readers of the client fetch this much in advance from each broker. Its default, 4 MiB, is for programs with few
 * readers.
 */
const READ_AHEAD_BYTES = MIB;

/** The person or monitoring system for which a client connects. */
export interface Login {
  readonly credentials: Credentials;
  /** The IP address of the browser or the monitoring system. */
  readonly address: string;
}

/**
 * Returns the options of a client of the console. The client has the rights of `login`, or those of an anonymous
 * caller.
 */
export function clientOptions(
  brokers: readonly string[],
  { brokerTls, allowPlaintext }: ConsoleSecurity,
  login?: Login,
): ConnectOptions {
  // With `tls.mode` allow, other brokers may have no certificate yet. Only secrets that must not travel in plain text
  // need TLS then.
  const usesTls = brokerTls !== undefined && (brokerTls.mode !== "allow" || (login !== undefined && !allowPlaintext));
  return {
    brokers,
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
    clientId: "console",
    readAheadBytes: READ_AHEAD_BYTES,
    ...(usesTls && { tls: brokerTls.caFile === "" ? true : { caFile: brokerTls.caFile } }),
    // An anonymous visitor sends secrets too, when it creates the first users.
    ...(allowPlaintext && { allowPlaintext }),
    // Brokers see only the address of the console. The client id brings that of the browser into their audit log.
    ...(login !== undefined && { ...login.credentials, allowPlaintext, clientId: `console-${login.address}` }),
  };
}
