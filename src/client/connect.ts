import { holdProcess, processName, systemClock, systemRandom } from "../base/system-ports.js";
import { dial } from "../wire/grpc-channel.js";
import type { ClientPorts } from "./client-ports.js";
import { loadCompressor } from "./compression/batch-compressor.js";
import { type ConnectOptions, resolveOptions } from "./connect-options.js";
import { startMemberThread } from "./consume/start-member-thread.js";
import { Quire } from "./quire.js";

/**
 * Connects to a cluster. Resolves when a broker has sent the cluster metadata. An open client keeps the process alive until it is closed.
 *
 * @throws QuireError INVALID_SETTING if an option is invalid; INVALID_NAME if `producer` is not a valid name; UNSUPPORTED if the compression cannot be loaded;
 * BROKER_UNREACHABLE, or the last error of a broker, if no broker sends the metadata within `connectTimeoutMs`. Without waiting for this limit: TLS_FAILED if TLS
 * fails with every broker; ENCRYPTION_REQUIRED, CREDENTIALS_REQUIRED, CREDENTIALS_REFUSED, CREDENTIALS_EXPIRED
 */
export const connect = (options: ConnectOptions): Promise<Quire> => connectWith(options, systemClientPorts);

/** @internal */
export const systemClientPorts: ClientPorts = {
  clock: systemClock,
  random: systemRandom,
  dial,
  hold: holdProcess,
  processName,
  startMemberHost: startMemberThread,
};

/** Connects to a cluster. Tests and the simulation pass their own `ports`, such as the clock and the network. @internal */
export async function connectWith(given: ConnectOptions, ports: ClientPorts): Promise<Quire> {
  const options = resolveOptions(given);
  given.signal?.throwIfAborted();
  const compressor = options.compression === "none" ? undefined : await loadCompressor(options.compression);
  const quire = new Quire(options, ports, compressor);
  try {
    await quire.start(given.signal);
    return quire;
  } catch (error) {
    await quire.close({ timeoutMs: 0 });
    throw error;
  }
}
