import { toQuireError } from "../../base/errors.ts";
import { METADATA_REPLICA_SET, type NodeId } from "../../base/ids.ts";
import type { Clock, Logger } from "../../base/ports.ts";
import type { Replica } from "../replica/replica-ports.ts";
import { handOver } from "./controller/transfer-leader.ts";
import { isFit } from "./is-avoided.ts";
import type { LocalView } from "./local-view.ts";
import { takersFromDrained, takersFromPartlyLinked, takersFromSick } from "./takers.ts";
import { WorkQueue } from "./work-queue.ts";

/** The disk of this broker. */
export interface OwnDisk {
  /** Undefined while the disk shows no sign of sickness. */
  readonly sickForMs: number | undefined;
  /** The time after which another broker would have announced that its disk hangs too. */
  readonly answerMsMax: number;
  watch(changed: () => void): () => void;
}

type RankedReplica = Replica & { readonly writtenMs?: number };

export interface LeadershipDrainOptions {
  readonly view: LocalView;
  readonly host: { all(): Iterable<RankedReplica> };
  readonly disk?: OwnDisk;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * The maximum number of concurrent transfers. More of them would wait for the same disks, and each partition would
 * pause for longer. The partitions of a sick or partly linked broker may be paused already.
 */
const CONCURRENCY = { drained: 16, sick: 64, partlyLinked: 64 } as const;
const STATES = { drained: "is drained", sick: "has a sick disk", partlyLinked: "has a broken link" } as const;
const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 2_000;

type Cause = keyof typeof STATES;
type Outcome = "moved" | "failed" | "kept";

/**
 * Hands over all leaderships of this broker while it is drained or leaving, its disk is sick, or it has a broken link.
 * This includes the leadership of the metadata, and those that it wins later. Keeps a leadership if no other broker may
 * take it. Sets a timer only after a failed transfer. A transfer needs nothing from this broker's disk.
 */
export class LeadershipDrain {
  readonly #options: LeadershipDrainOptions;
  readonly #work: WorkQueue<"leaderships">;
  readonly #unwatch: (() => void)[];
  #stopped = false;

  constructor(options: LeadershipDrainOptions) {
    const { view, disk, clock } = options;
    this.#options = options;
    this.#work = new WorkQueue({
      clock,
      concurrency: 1,
      retryMsMin: RETRY_MS_MIN,
      retryMsMax: RETRY_MS_MAX,
      run: () => this.#handOverAll(),
    });
    const check = (): void => {
      if (this.#cause !== undefined) this.#work.add("leaderships");
    };
    this.#unwatch = disk === undefined ? [view.watch(check)] : [view.watch(check), disk.watch(check)];
    check();
  }

  stop(): void {
    this.#stopped = true;
    for (const unwatch of this.#unwatch) unwatch();
    void this.#work.stop();
  }

  get #cause(): Cause | undefined {
    const { view, disk } = this.#options;
    if (this.#stopped) return undefined;
    if (disk?.sickForMs !== undefined) return "sick";
    if (this.#isDrained) return "drained";
    return view.linkHealthOf(view.self) === "intact" ? undefined : "partlyLinked";
  }

  /** Old metadata may show a state that was cancelled, or that of a former broker with the same node id. */
  get #isDrained(): boolean {
    const { view } = this.#options;
    return view.ready && view.broker(view.self)?.state !== undefined;
  }

  async #handOverAll(): Promise<"done" | "again"> {
    const { view, host, logger } = this.#options;
    const cause = this.#cause;
    const hasHealthyBroker = view
      .brokers()
      .some(({ nodeId }) => view.isAlive(nodeId) && view.diskHealthOf(nodeId) === "healthy");
    if (cause === undefined || !(hasHealthyBroker || this.#isDrained)) return "done";
    const led = leadersByUrgency(host.all());
    // The view shows a new leader only after its announcement, so transfers are counted here when they begin.
    const loads = new Map(view.brokers().map(({ nodeId }) => [nodeId, view.ledBy(nodeId).size]));
    const counts = { moved: 0, failed: 0, kept: 0 };
    const work = async (): Promise<void> => {
      for (let replica = led.pop(); replica !== undefined && this.#cause !== undefined; replica = led.pop())
        if (replica.role === "leader") counts[await this.#handOver(replica, loads)] += 1;
    };
    await Promise.all(Array.from({ length: CONCURRENCY[cause] }, work));
    if (counts.moved > 0) logger.info(counts, `this broker ${STATES[cause]}, and has handed over leaderships`);
    return counts.failed > 0 ? "again" : "done";
  }

  async #handOver(replica: Replica, loads: Map<NodeId, number>): Promise<Outcome> {
    const { replicaSetId } = replica;
    const takers = this.#takersOf(replica, loads);
    for (const to of takers) {
      if (!this.#mayTake(to)) continue;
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
   * Brokers may share their storage, and an idle one does not know that its disk is sick too. Each broker therefore
   * probes its disk when another one becomes sick, and reports its health again.
   */
  #mayTake(broker: NodeId): boolean {
    const { view, disk } = this.#options;
    if (this.#cause === "partlyLinked") return isFit(view, broker);
    const sickForMs = disk?.sickForMs;
    if (disk === undefined || sickForMs === undefined || this.#isDrained) return this.#isDrained;
    const hasAnswered = this.#hasConfirmed(broker) || sickForMs >= disk.answerMsMax;
    return hasAnswered && view.diskHealthOf(broker) === "healthy";
  }

  /** Whether a broker has confirmed that its disk writes, since this broker became sick. */
  #hasConfirmed(broker: NodeId): boolean {
    const { view, disk } = this.#options;
    return broker !== view.self && view.diskConfirmedAgoMs(broker) < (disk?.sickForMs ?? 0);
  }

  /**
   * Returns the brokers that may take a leadership, the best first. The preferred broker comes before those with fewer
   * leaderships, because the balancer would move the leadership to it anyway.
   */
  #takersOf({ replicaSetId, configuration }: Replica, loads: ReadonlyMap<NodeId, number>): NodeId[] {
    const { view } = this.#options;
    const preferred = view.partitionOf(replicaSetId)?.partition.replicas[0]?.nodeId;
    const load = (nodeId: NodeId): number => (nodeId === preferred ? -1 : (loads.get(nodeId) ?? 0));
    const isUnfit = (nodeId: NodeId): number =>
      Number(view.broker(nodeId)?.state !== undefined || !isFit(view, nodeId));
    return this.#candidates(configuration).sort((a, b) => isUnfit(a) - isUnfit(b) || load(a) - load(b));
  }

  #candidates(configuration: Replica["configuration"]): NodeId[] {
    const { view } = this.#options;
    if (this.#cause === "sick") {
      const takers = takersFromSick(view, configuration, (id) => this.#hasConfirmed(id));
      if (takers.length > 0) return takers;
    } else if (view.linkHealthOf(view.self) !== "intact") {
      const takers = takersFromPartlyLinked(view, configuration);
      if (takers.length > 0) return takers;
    }
    return this.#isDrained ? takersFromDrained(view, configuration) : [];
  }
}

/**
 * Returns the replicas that lead, the metadata and the busiest partitions last. The view would lack a leader that does
 * not serve yet, and on a hung disk it may never serve.
 */
export function leadersByUrgency<Ranked extends RankedReplica>(replicas: Iterable<Ranked>): Ranked[] {
  const rank = ({ replicaSetId, writtenMs = 0 }: Ranked): number =>
    replicaSetId === METADATA_REPLICA_SET ? Number.MAX_VALUE : Math.max(0, writtenMs);
  return [...replicas]
    .filter((replica) => replica.role === "leader" && replica.failure === undefined)
    .sort((a, b) => rank(a) - rank(b));
}
