import { countdown, ownCall } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import type {
  ConsumerRequests,
  PartitionAnswer,
  PartitionRequest,
} from "../../../../core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import { awaitView } from "../../../../server/routing/await-view.ts";
import { askPartitions } from "../../../../server/routing/queues/ask-partitions.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { amqpQueueNotFound } from "../../model/amqp-refusals.ts";
import type { StoredQueueInfo } from "../../model/topology.ts";
import type { AmqpRouting } from "../amqp-routing.ts";

const RETRY_MS = 50;
/** A leader that hangs is asked no longer than this, because another may have taken over. */
const ATTEMPT_MS = amqpLimits.getWaitMs + 1_000;

type Request<Kind extends keyof ConsumerRequests> = Parameters<ConsumerRequests[Kind]>[0] & { readonly kind: Kind };

interface Change {
  readonly addsReady: boolean;
  readonly source: { hurry(): void } | undefined;
}

/** Whether the error means that the queue is deleted. */
export const isGone = ({ reason }: QuireError): boolean =>
  reason === "GROUP_NOT_FOUND" || reason === "TOPIC_NOT_FOUND" || reason === "QUEUE_NOT_FOUND";

/**
 * Sends requests to the leaders of a stored queue, through failovers, and after the changes that this broker has begun
 * earlier.
 */
export class QueueLeaders {
  readonly routing: AmqpRouting;
  readonly current: () => StoredQueueInfo | undefined;
  /** Describes the queue after its deletion. */
  readonly #first: StoredQueueInfo;
  /** The changes that are under way. Absent while there are none, to keep an idle queue small. */
  #changes: Map<Promise<unknown>, Change> | undefined;

  constructor(routing: AmqpRouting, current: () => StoredQueueInfo | undefined, first: StoredQueueInfo) {
    this.routing = routing;
    this.current = current;
    this.#first = first;
  }

  get info(): StoredQueueInfo {
    return this.current() ?? this.#first;
  }

  /** @throws QuireError QUEUE_NOT_FOUND */
  get group(): QueueGroupInfo {
    const id = this.current()?.group;
    const group = id === undefined ? undefined : this.routing.queues.view.group(id);
    if (group === undefined) throw amqpQueueNotFound(this.#first);
    return group;
  }

  /** An adopted topic may have several. */
  get partitions(): number[] {
    return Array.from(
      { length: this.routing.view.topic(this.#first.topic)?.partitions ?? 1 },
      (_, partition) => partition,
    );
  }

  /** Notes a publish or a settlement, whose promise never rejects. */
  track<Result>(change: Promise<Result>, addsReady: boolean, source?: Change["source"]): Promise<Result> {
    this.#changes ??= new Map();
    const changes = this.#changes.set(change, { addsReady, source });
    void change.then(() => {
      if (changes.delete(change) && changes.size === 0) this.#changes = undefined;
    });
    return change;
  }

  /**
   * Waits for the changes that are under way. A get need not wait for acknowledgements, which the leader commits
   * lazily.
   */
  async earlier(which: "all" | "addingReady"): Promise<void> {
    if (this.#changes === undefined) return;
    const awaited = [...this.#changes].filter(([, { addsReady }]) => addsReady || which === "all");
    for (const [, { addsReady, source }] of awaited) if (!addsReady) source?.hurry();
    await Promise.all(awaited.map(([change]) => change));
  }

  askAll<Kind extends keyof ConsumerRequests>(
    request: Request<Kind>,
    signal: AbortSignal,
    waitMs?: number,
  ): Promise<PartitionAnswer<Kind>[]> {
    return Promise.all(this.partitions.map((partition) => this.ask<Kind>(partition, request, signal, waitMs)));
  }

  /**
   * Repeats the request until it is answered, also if its outcome is unknown.
   *
   * @throws QuireError QUEUE_NOT_FOUND; the last refusal after `waitMs`
   */
  async ask<Kind extends keyof ConsumerRequests>(
    partition: number,
    request: Request<Kind>,
    signal: AbortSignal,
    waitMs: number = amqpLimits.leaderWaitMs,
  ): Promise<PartitionAnswer<Kind>> {
    const { routing } = this;
    const leftMs = countdown(routing.clock, waitMs);
    for (;;) {
      const { id: group, topic } = this.group;
      const whole = { ...request, topic, group, partition } as unknown as PartitionRequest<Kind> & {
        readonly kind: Kind;
      };
      const [outcome] = await askPartitions<Kind>(
        routing,
        [whole],
        ownCall(countdown(routing.clock, Math.min(ATTEMPT_MS, leftMs())), signal),
      );
      if (!(outcome instanceof QuireError)) return outcome as PartitionAnswer<Kind>;
      // A leader that has not applied the declaration yet may report the topic as missing. After a deletion, this
      // broker's view follows soon.
      const mayPass = isGone(outcome) || outcome.retry !== "never" || outcome.reason === "WRITE_OUTCOME_UNKNOWN";
      if (!mayPass || signal.aborted || leftMs() <= RETRY_MS)
        throw isGone(outcome) ? amqpQueueNotFound(this.#first) : outcome;
      await awaitView(routing, RETRY_MS, signal, () => true);
    }
  }
}
