import type { Lane } from "../../../base/scheduler/scheduler.ts";
import type { ServerConnection } from "../../../wire/transport.ts";

/**
 * A connection is closed after 30 to 40 seconds of silence. Rounds count instead of time, so that a stall of the broker
 * closes none.
 */
export const PING_INTERVAL_MS = 10_000;
const SILENT_ROUNDS_MAX = 3;

interface LiveConnection {
  readonly connection: ServerConnection;
  readonly closeListeners: (() => void)[];
  bytesRead: number;
  silentRounds: number;
}

/**
 * Tells when the connections of a gRPC server close, on any network, and closes those of clients that have vanished.
 */
export class LiveConnections {
  readonly #byAddress = new Map<string, LiveConnection>();

  accept(connection: ServerConnection): void {
    const live: LiveConnection = { connection, closeListeners: [], bytesRead: 0, silentRounds: 0 };
    this.#byAddress.set(connection.address, live);
    connection.onClose(() => {
      if (this.#byAddress.get(connection.address) === live) this.#byAddress.delete(connection.address);
      for (const closed of live.closeListeners) closed();
    });
  }

  /** Calls `closed` at once if the connection is closed. */
  readonly whenDisconnected = (address: string, closed: () => void): void => {
    const live = this.#byAddress.get(address);
    if (live === undefined) closed();
    else live.closeListeners.push(closed);
  };

  /** Call it every `PING_INTERVAL_MS`. Any byte counts as an answer. */
  pingAll(lane: Pick<Lane, "each">, ping: (address: string) => unknown, onSilent: () => void): void {
    void lane.each(this.#byAddress, ([address, live]) => {
      const { bytesRead } = live.connection.traffic;
      live.silentRounds = bytesRead === live.bytesRead ? live.silentRounds + 1 : 0;
      live.bytesRead = bytesRead;
      if (live.silentRounds < SILENT_ROUNDS_MAX) ping(address);
      else {
        onSilent();
        live.connection.destroy();
      }
    });
  }
}
