import { QuireError } from "../../../../base/errors.ts";
import type { Timer } from "../../../../base/ports.ts";
import type { Dispatcher } from "../../../../core/broker/queues/dispatch/dispatcher.ts";
import type { JobLoader } from "../../../../core/broker/queues/dispatch/job-loader.ts";
import type { LeaseDraft } from "../../../../core/broker/queues/dispatch/lease-draft.ts";
import type { LedQueuePartition } from "../../../../core/broker/queues/leader/led-partition.ts";
import { FencedQueue } from "../../../../core/broker/queues/order/fenced-queue.ts";
import type { ConsumerRules } from "../../../../core/broker/queues/queue-policy.ts";
import type {
  ConsumerRequests,
  PartitionAnswer,
  PartitionRequest,
  QueueWait,
  Taker,
} from "../../../../core/broker/queues/queues-port.ts";
import type { GroupState } from "../../../../core/broker/queues/state/group-state.ts";
import { readPage } from "../../../../core/broker/queues/state/marks.ts";
import type {
  ConsumerTerms,
  ServedGroupState,
  ServedStep,
} from "../../../../core/broker/queues/state/served-group-state.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { SERVER_NAME_PREFIX } from "../../model/queue-rules.ts";
import type { ServedQueue } from "../../model/topology.ts";
import { brokerOfWorker } from "../../model/worker-id.ts";
import { hasLengthLimit } from "../message-limits/length-admission.ts";
import { MessageLimits } from "../message-limits/message-limits.ts";
import { answerConsumerRequest } from "./consumer-requests.ts";
import { ConsumerTurns } from "./consumer-turns.ts";
import { type EndingParts, QueueCloser } from "./queue-closer.ts";
import { QueueExpiry } from "./queue-expiry.ts";
import { SendHorizon } from "./send-horizon.ts";

/**
 * The consumers of an AMQP queue in one partition that this broker leads. The replicated state lists them, so their
 * order and their count survive a failover.
 */
export class Consumers implements ConsumerRules {
  readonly limits: MessageLimits | undefined;
  readonly turns: ConsumerTurns;
  readonly expiry: QueueExpiry;
  readonly closer: QueueCloser;
  /** Present in a partition that a growth has added, unless an earlier leader has ended its wait. */
  readonly fenced: FencedQueue | undefined;
  readonly #horizon: SendHorizon;
  readonly #dispatcher: Dispatcher;
  readonly #state: ServedGroupState;
  /** The connected workers of other protocols. */
  #others: Set<string> | undefined;
  /** The consumers of an adopted topic that have said that they take several jobs at a time. */
  #parallel: Set<string> | undefined;
  /** The number of successive ticks at which a worker has been out of reach. */
  #absences: Map<string, number> | undefined;
  /**
   * The consumers that a new leader waits for, because they may reclaim leases that its predecessor has not committed.
   */
  #awaited: { readonly workers: Set<string>; readonly timer: Timer } | undefined;
  /** The number of `join` steps that are not applied yet. */
  #joining = 0;
  #onAdvance: (() => void)[] = [];

  constructor(dispatcher: Dispatcher, state: ServedGroupState, loader: JobLoader) {
    const { partition, group, leases } = dispatcher;
    this.#dispatcher = dispatcher;
    this.#state = state;
    this.turns = new ConsumerTurns(group, state, leases);
    for (const taker of group.takers) this.attached(taker);
    this.#horizon = new SendHorizon(partition, group.info.id, state);
    const ending: EndingParts = {
      partition,
      group,
      state,
      delayLeftMs: (end) => delayLeftMs(partition, dispatcher.state, group.info.amqp, end),
      countOwedLetters: (end) => this.limits?.countOwedLetters(end),
    };
    this.closer = new QueueCloser(ending);
    this.expiry = new QueueExpiry({ ...ending, closer: this.closer, isUsed: () => this.count + this.#joining > 0 });
    this.closer.start();
    this.fenced = FencedQueue.of(dispatcher);
    if (dispatcher.state.nextUnleased(0) < this.#horizon.doubtfulEnd) this.#awaitConsumers();
    this.limits = group.info.amqp && new MessageLimits(dispatcher, loader, this.turns, group.info.amqp);
  }

  /** Includes the workers of other protocols that are connected. */
  get count(): number {
    return this.#state.consumers.size + (this.#others?.size ?? 0);
  }

  /** Whether the last `tick` has left anything to watch. A lost stream or broker starts the ticks again. */
  get needsTicks(): boolean {
    return this.#absences !== undefined || this.#dispatcher.leases.running > 0;
  }

  get isIdle(): boolean {
    const { amqp } = this.#dispatcher.group.info;
    if (amqp?.ownsTopic !== true || this.#state.consumers.size > 0 || this.#state.endsWithoutConsumers) return false;
    const { messageTtlMs, formerTtls, expiresMs } = amqp.rules;
    return (messageTtlMs ?? formerTtls ?? expiresMs) === undefined && !hasLengthLimit(amqp) && !this.limits?.leaving;
  }

  /** A length limit acts only on new messages, and a TTL only on waiting ones. */
  get mayPark(): boolean {
    const { group, state, partition } = this.#dispatcher;
    const { amqp } = group.info;
    if (amqp === undefined || this.count > 0 || this.#state.endsWithoutConsumers || this.limits?.leaving) return false;
    const { messageTtlMs, formerTtls, expiresMs } = amqp.rules;
    const isEmpty = state.nextUnfinished(0) >= partition.replica.highWatermark;
    return expiresMs === undefined && (isEmpty || (messageTtlMs ?? formerTtls) === undefined);
  }

  /** Whether no job may be handed out yet. */
  get isAwaiting(): boolean {
    return this.#awaited !== undefined || this.fenced?.isHeld === true;
  }

  get isSerial(): boolean {
    const takesOne = (worker: string): boolean => this.has(worker) && this.#parallel?.has(worker) !== true;
    return (this.count === 1 || this.turns.isSingle()) && [...this.#dispatcher.leases.workers].every(takesOne);
  }

  get wait(): QueueWait | undefined {
    return this.fenced?.wait;
  }

  get isClosing(): boolean {
    return this.closer.isClosing;
  }

  answer(request: PartitionRequest<keyof ConsumerRequests>): Promise<PartitionAnswer<keyof ConsumerRequests>> {
    return answerConsumerRequest(this.#dispatcher, this, request);
  }

  has(worker: string): boolean {
    return this.#state.consumers.has(worker);
  }

  /** Resolves with false if an exclusive consumer prevents it. Idempotent. */
  async join(
    worker: string,
    { priority, isExclusive, isSerial }: ConsumerTerms & { readonly isSerial?: boolean },
  ): Promise<boolean> {
    const { group, partition } = this.#dispatcher;
    if (!this.has(worker)) this.#checkRoomFor(worker);
    this.#absences?.delete(worker);
    const isNew = !this.has(worker);
    const isJoined = await new Promise<boolean>((resolve, reject) => {
      this.#joining += 1;
      this.#write(
        {
          kind: "join",
          group: group.info.id,
          worker,
          priority,
          isExclusive,
          ...(group.info.amqp?.autoDelete && { autoDelete: true }),
        },
        (outcome) => {
          this.#joining -= 1;
          if (outcome instanceof Error) reject(outcome);
          else resolve(outcome);
        },
      );
    });
    if (isJoined && isSerial !== true && group.info.amqp?.ownsTopic !== true)
      this.#parallel = (this.#parallel ?? new Set()).add(worker);
    if (isJoined && isNew) this.turns.awaitCredit(worker, partition.services.nowMs());
    const taker = group.takerOf(worker);
    if (taker !== undefined) this.turns.offer(taker);
    partition.rouse();
    this.#dispatcher.wake();
    return isJoined;
  }

  /** Removes a consumer. The worker keeps its leases. */
  async leave(worker: string, isFinal: boolean): Promise<void> {
    const hasLeft = await new Promise<boolean>((resolve, reject) =>
      this.#leave(worker, (outcome) => (outcome instanceof Error ? reject(outcome) : resolve(outcome))),
    );
    if (hasLeft && isFinal) await this.expiry.consumerLeft();
  }

  attached(taker: Taker): void {
    if (brokerOfWorker(taker.workerId) === undefined) this.#others = (this.#others ?? new Set()).add(taker.workerId);
    if (this.#awaited?.workers.delete(taker.workerId) === true && this.#awaited.workers.size === 0)
      this.#stopAwaiting();
  }

  offer(taker: Taker): void {
    this.turns.offer(taker);
  }

  detached(taker: Taker): void {
    this.turns.remove(taker);
    this.#others?.delete(taker.workerId);
    this.#dispatcher.partition.rouse();
    if (brokerOfWorker(taker.workerId) === undefined) this.expiry.touch();
  }

  firstDelivery(draft: LeaseDraft, offset: number, priority: number, isDelayed: boolean): number {
    return this.#horizon.firstDelivery(draft, offset, priority, isDelayed);
  }

  /** The horizon is withdrawn when the last consumer leaves, so only consumers get jobs early. */
  beforeGrant(draft: LeaseDraft, { workerId }: Taker): void {
    if (this.has(workerId)) this.#horizon.adjust();
    else draft.mustWait = true;
  }

  beforeTransfer(): void {
    this.#horizon.withdraw();
  }

  /** Calls `run` once, after the dispatcher has next looked for jobs or has closed. */
  afterAdvance(run: () => void): void {
    this.#onAdvance.push(run);
  }

  advanced(): void {
    this.expiry.update();
    if (this.#onAdvance.length > 0) for (const run of this.#onAdvance.splice(0)) run();
  }

  /**
   * Called every second. Removes the workers that are out of reach, long before their leases would end. A worker's id
   * names its broker, so the links reveal its loss. AMQP allows the early redelivery, because it is flagged. Counts
   * ticks, because this broker may have been paused.
   */
  tick(): void {
    const { group, leases, partition } = this.#dispatcher;
    const before = this.#absences;
    this.#absences = undefined;
    for (const worker of new Set([...this.#state.consumers.keys(), ...leases.workers])) {
      const broker = brokerOfWorker(worker);
      if (broker === undefined) continue;
      const isAttached = group.takerOf(worker) !== undefined;
      const isAlive = partition.services.view.isAlive(broker);
      if (isAttached && isAlive) continue;
      const ticks = (before?.get(worker) ?? 0) + 1;
      if (ticks >= (isAttached || isAlive ? amqpLimits.unreachableTicks : amqpLimits.goneTicks)) this.#evict(worker);
      else this.#absences = (this.#absences ?? new Map()).set(worker, ticks);
    }
    if (this.#state.consumers.size > 0) this.#horizon.adjust();
  }

  close(): void {
    this.#awaited?.timer.cancel();
    this.fenced?.close();
    this.expiry.close();
    this.closer.stop();
    for (const run of this.#onAdvance.splice(0)) run();
  }

  /**
   * The consumers of a broker that has stopped stay listed for some ticks. Their clients return sooner, and must not be
   * refused for them.
   */
  #checkRoomFor(worker: string): void {
    const { group } = this.#dispatcher;
    const { consumersPerQueue: limit } = amqpLimits;
    const listed = this.#state.consumers.size;
    const connected = group.takerCount - (group.takerOf(worker) === undefined ? 0 : 1);
    if (Math.min(listed, connected) < limit && listed < 2 * limit) return;
    throw new QuireError(
      "PRECONDITION_FAILED",
      `the queue has ${limit} consumers, which is the limit; cancel some, or use further queues`,
    );
  }

  #evict(worker: string): void {
    const { group, leases, partition } = this.#dispatcher;
    leases.expireAll(worker);
    if (this.has(worker)) this.#leave(worker, () => {});
    // A live worker opens another link, and joins again.
    group
      .takerOf(worker)
      ?.end(
        new QuireError(
          "BROKER_UNREACHABLE",
          `broker ${partition.services.view.self} has lost its link to the broker of ${worker}`,
        ),
      );
  }

  #leave(worker: string, done: (outcome: boolean | Error) => void): void {
    const { group } = this.#dispatcher;
    const taker = group.takerOf(worker);
    if (taker !== undefined) this.turns.remove(taker);
    this.#parallel?.delete(worker);
    if (this.#state.consumers.size <= 1) this.#horizon.withdraw();
    this.#write({ kind: "leave", group: group.info.id, worker }, (outcome) => {
      if (this.#state.consumers.size === 0) this.#horizon.withdraw();
      if (outcome === true) this.expiry.touch();
      done(outcome);
    });
  }

  #write(step: Extract<ServedStep, { kind: "join" | "leave" }>, done: (outcome: boolean | Error) => void): void {
    this.#dispatcher.partition.writer.add(step, (outcome) => {
      this.turns.changed(step.worker);
      this.#dispatcher.wake();
      done(outcome instanceof Error ? outcome : outcome.count > 0);
    });
  }

  /**
   * Waits for the consumers of an earlier leader. A consumer that is connected already takes the whole time: its
   * reclaim was refused, and is repeated after a pause.
   */
  #awaitConsumers(): void {
    const { view, clock } = this.#dispatcher.partition.services;
    const workers = new Set(
      [...this.#state.consumers.keys()].filter((id) => view.isAlive(brokerOfWorker(id) ?? view.self)),
    );
    if (workers.size > 0)
      this.#awaited = { workers, timer: clock.after(amqpLimits.reclaimMs, () => this.#stopAwaiting()) };
  }

  #stopAwaiting(): void {
    this.#awaited?.timer.cancel();
    this.#awaited = undefined;
    this.#dispatcher.wake();
  }
}

/**
 * Returns the remaining delay of some message before `end` that must outlive its queue, or 0 if there is none.
 *
 * RabbitMQ's plugin keeps a delayed message in its exchange, so a queue that is declared again in time gets it. No
 * client can declare a server-named queue again, and an adopted topic keeps its records.
 */
function delayLeftMs(
  partition: LedQueuePartition,
  state: GroupState,
  queue: ServedQueue | undefined,
  end: number,
): number {
  if (queue?.ownsTopic !== true || queue.name.startsWith(SERVER_NAME_PREFIX)) return 0;
  const nowMs = partition.services.nowMs();
  let leftMs = 0;
  // The newest messages are the most likely to wait.
  for (const page of partition.state.marks.pages.toReversed()) {
    readPage(page, page.from, end, ({ offset, isDelayed, timeMs }) => {
      if (isDelayed && timeMs - nowMs > leftMs && state.isUntouched(offset)) leftMs = timeMs - nowMs;
    });
    if (leftMs > 0) break;
  }
  return leftMs;
}
