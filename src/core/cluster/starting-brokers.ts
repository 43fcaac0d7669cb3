import type { NodeId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import { allTopics } from "./all-topics.ts";
import type { LocalView } from "./local-view.ts";

export interface StartingBrokersOptions {
  readonly view: LocalView;
  readonly clock: Pick<Clock, "monotonicMs">;
  /** Asks a broker how many of its replicas are open. */
  readonly countOpen: (broker: NodeId) => Promise<number>;
}

/**
 * Finds the brokers that still open their replicas. Their links are up long before, but they accept clients only
 * afterwards, so a partition that they led would be out of reach.
 */
export class StartingBrokers {
  readonly #options: StartingBrokersOptions;
  readonly #answers = new Map<NodeId, { readonly atMs: number; readonly open: number; readonly isStarting: boolean }>();

  constructor(options: StartingBrokersOptions) {
    this.#options = options;
  }

  /**
   * Asks the broker, unless it has finished since its link came up. A broker that has opened nothing since the last
   * call has finished too, because a replica that cannot be opened must not count forever.
   */
  async isStarting(broker: NodeId): Promise<boolean> {
    const { view, clock, countOpen } = this.#options;
    const atMs = clock.monotonicMs();
    const known = this.#answers.get(broker);
    const last = known !== undefined && atMs - known.atMs <= (view.aliveForMs(broker) ?? -1) ? known : undefined;
    if (last?.isStarting === false) return false;
    const open = await countOpen(broker).catch(() => undefined);
    if (open === undefined) return true;
    const isStarting = open !== last?.open && open <= this.#assignedTo(broker);
    this.#answers.set(broker, { atMs, open, isStarting });
    return isStarting;
  }

  /** The number does not include the replica of the cluster metadata. */
  #assignedTo(broker: NodeId): number {
    let count = 0;
    for (const { assignments } of allTopics(this.#options.view))
      for (const { replicas } of assignments) if (replicas.some(({ nodeId }) => nodeId === broker)) count += 1;
    return count;
  }
}
