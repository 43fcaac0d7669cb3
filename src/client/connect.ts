import { holdProcess, processName, systemClock, systemRandom } from "../base/system-ports.ts";
import { dial } from "../wire/channel/grpc-channel.ts";
import { loadCompressor } from "./compression/batch-compressor.ts";
import { startMemberThread } from "./consume/start-member-thread.ts";
import { type ConnectOptions, resolveOptions } from "./options/connect-options.ts";
import { Isolation } from "./queue/isolation.ts";
import { Quire } from "./quire.ts";
import type { ClientPorts } from "./shared/client-ports.ts";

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
