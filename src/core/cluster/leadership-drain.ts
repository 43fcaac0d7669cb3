import { toQuireError } from "../../base/errors.js";
import type { NodeId } from "../../base/ids.js";
import type { Clock, Logger } from "../../base/ports.js";
import type { Replica, ReplicaManager } from "../replica/replica-ports.js";
import { handOver } from "./controller/transfer-leader.js";
import type { LocalView } from "./local-view.js";
import { WorkQueue } from "./work-queue.js";

export interface LeadershipDrainOptions {
  readonly view: LocalView;
  readonly host: Pick<ReplicaManager, "get">;
  /** Whether a broker's disk has room for records. */
  readonly hasRoom: (broker: NodeId) => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * The maximum number of concurrent transfers. More of them would wait for the same disks, and each partition would
 * pause for longer.
 */
const CONCURRENCY = 16;
const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 2_000;

/**
 * Hands over all leaderships of this broker while it is drained or leaving, including that of the metadata and those
 * that it wins later. Keeps a leadership if no broker in normal service can take it. Sets a timer only after a failed
 * transfer.
 */
export class LeadershipDrain {
  readonly #options: LeadershipDrainOptions;
  readonly #work: WorkQueue<"leaderships">;
  readonly #unwatch: () => void;
  #stopped = false;

  constructor(options: LeadershipDrainOptions) {
    const { view, clock } = options;
    this.#options = options;
    this.#work = new WorkQueue({
      clock,
      concurrency: 1,
      retryMsMin: RETRY_MS_MIN,
      retryMsMax: RETRY_MS_MAX,
      run: () => this.#handOverAll(),
    });
    const check = (): void => {
      if (this.#isDraining) this.#work.add("leaderships");
    };
    this.#unwatch = view.watch(check);
    check();
  }

  stop(): void {
    this.#stopped = true;
    this.#unwatch();
    void this.#work.stop();
  }

  /** Old metadata may show a state that was cancelled, or that of a former broker with the same node id. */
  get #isDraining(): boolean {
    const { view } = this.#options;
    return !this.#stopped && view.ready && view.broker(view.self)?.state !== undefined;
  }

  async #handOverAll(): Promise<"done" | "again"> {
    const { view, host, logger } = this.#options;
    const led = [...view.ledBy(view.self)];
    // The view shows a new leader only after its announcement, so transfers are counted here when they begin.
    const loads = new Map(view.brokers().map(({ nodeId }) => [nodeId, view.ledBy(nodeId).size]));
    const counts = { moved: 0, failed: 0, kept: 0 };
    const work = async (): Promise<void> => {
      for (let id = led.pop(); id !== undefined && this.#isDraining; id = led.pop()) {
        const replica = host.get(id);
        if (replica?.role === "leader") counts[await this.#handOver(replica, loads)] += 1;
      }
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, work));
    if (counts.moved > 0) logger.info(counts, "this broker is drained, and has handed over leaderships");
    return counts.failed > 0 ? "again" : "done";
  }

  async #handOver(replica: Replica, loads: Map<NodeId, number>): Promise<"moved" | "failed" | "kept"> {
    const { replicaSetId } = replica;
    const takers = this.#takersOf(replica, loads);
    for (const to of takers) {
      loads.set(to, (loads.get(to) ?? 0) + 1);
      try {
        await handOver(replica, to, `replica set ${replicaSetId}`);
        return "moved";
      } catch (error) {
        loads.set(to, (loads.get(to) ?? 0) - 1);
        this.#options.logger.debug(
          { replicaSetId, to, why: toQuireError(error).message },
          "could not hand over a leadership",
        );
      }
    }
    return takers.length === 0 ? "kept" : "failed";
  }

  /**
   * Returns the brokers that may take a leadership, the best first. The preferred broker comes before those with fewer
   * leaderships, because the balancer would move the leadership to it anyway.
   */
  #takersOf({ replicaSetId, configuration }: Replica, loads: ReadonlyMap<NodeId, number>): NodeId[] {
    const { view, hasRoom } = this.#options;
    const preferred = view.partitionOf(replicaSetId)?.partition.replicas[0]?.nodeId;
    const load = (nodeId: NodeId): number => (nodeId === preferred ? -1 : (loads.get(nodeId) ?? 0));
    return (configuration.incoming ?? configuration).voters
      .map(({ nodeId }) => nodeId)
      .filter((nodeId) => view.isAlive(nodeId) && view.broker(nodeId)?.state === undefined)
      .sort((a, b) => Number(hasRoom(b)) - Number(hasRoom(a)) || load(a) - load(b));
  }
}
