import type { ReplicaSetId } from "../../../base/ids.ts";
import { onAbort } from "../../../base/on-abort.ts";
import type { Clock } from "../../../base/ports.ts";
import type { Client, Fetches } from "../state/groups/fetch-progress.ts";

interface Fetch {
  readonly offset: number;
  readonly atMs: number;
}

interface Connection {
  readonly clientHost: string;
  readonly fetches: Map<ReplicaSetId, { readonly last: Fetch; readonly previous: Fetch | undefined }>;
}

/** The offsets at which this broker's open connections have fetched the ancestors in grown topics. */
export class FetchPositions {
  readonly #clock: Clock;
  readonly #byClientId = new Map<string, Set<Connection>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the function that notes the fetches of a connection, until `closed` is aborted. */
  open({ clientId, clientHost }: Client, closed: AbortSignal): (partition: ReplicaSetId, offset: number) => void {
    const connection: Connection = { clientHost, fetches: new Map() };
    const connections = this.#byClientId.get(clientId) ?? new Set();
    if (!closed.aborted) {
      this.#byClientId.set(clientId, connections.add(connection));
      onAbort(closed, () => {
        connections.delete(connection);
        if (connections.size === 0) this.#byClientId.delete(clientId);
      });
    }
    return (partition, offset) => {
      const { fetches } = connection;
      fetches.set(partition, {
        last: { offset, atMs: this.#clock.monotonicMs() },
        previous: fetches.get(partition)?.last,
      });
    };
  }

  /** Returns the fetches of each connection within the last `withinMs`. */
  find(clientId: string, partition: ReplicaSetId, withinMs: number): Fetches[] {
    const sinceMs = this.#clock.monotonicMs() - withinMs;
    return [...(this.#byClientId.get(clientId) ?? [])].flatMap(({ clientHost, fetches }) => {
      const { last, previous } = fetches.get(partition) ?? {};
      if (last === undefined || last.atMs < sinceMs) return [];
      const hasPrevious = previous !== undefined && previous.atMs >= sinceMs;
      return {
        clientHost,
        offset: last.offset,
        ...(hasPrevious && { previous: Math.min(previous.offset, last.offset) }),
      };
    });
  }
}
