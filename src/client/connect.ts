import { holdProcess, processName, systemClock, systemRandom } from "../base/system-ports.js";
import { dial } from "../wire/channel/grpc-channel.js";
import { loadCompressor } from "./compression/batch-compressor.js";
import { startMemberThread } from "./consume/start-member-thread.js";
import { type ConnectOptions, resolveOptions } from "./options/connect-options.js";
import { Isolation } from "./queue/isolation.js";
import { Quire } from "./quire.js";
import type { ClientPorts } from "./shared/client-ports.js";

/** Connects through the real network. `load-and-connect.ts` has the public function. */
export const connect = (options: ConnectOptions): Promise<Quire> => connectWith(options, systemClientPorts);

/** A process may load several copies of this package. The number must rise when the methods of `Isolation` change. */
const ISOLATION = Symbol.for("quiremq.isolation.1");
const shared = globalThis as { [ISOLATION]?: Isolation };
shared[ISOLATION] ??= new Isolation(systemClock);

/** @internal */
export const systemClientPorts: ClientPorts = {
  clock: systemClock,
  random: systemRandom,
  dial,
  hold: holdProcess,
  processName,
  startMemberHost: startMemberThread,
  isolation: shared[ISOLATION],
};

/**
 * Connects to a cluster. Tests and the simulation pass their own `ports`, such as the clock and the network.
 *
 * @internal
 */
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
