import { QuireError } from "../../../../src/base/errors.ts";
import { logIndex, offset, type ReplicaSetId, term } from "../../../../src/base/ids.ts";
import { MIB } from "../../../../src/base/limits.ts";
import { noOpMetrics } from "../../../../src/base/ports.ts";
import { bodyFormatOf, type Frame } from "../../../../src/base/records/frame.ts";
import { plainHeader } from "../../../../src/base/records/record-batch.ts";
import { Scheduler } from "../../../../src/base/scheduler/scheduler.ts";
import { COORDINATOR_TOPIC, KAFKA_GROUPS_TOPIC } from "../../../../src/base/topics/coordinator-topic.ts";
import { LocalDataPlane } from "../../../../src/core/broker/data-plane.ts";
import type { ProduceRequest, ProduceResult } from "../../../../src/core/broker/data-plane-port.ts";
import type { KafkaProducer, KafkaWriter } from "../../../../src/core/broker/kafka-transactions/id-steps.ts";
import type { KafkaCoordinator } from "../../../../src/core/broker/kafka-transactions/kafka-coordinator.ts";
import { AbortedOffsets } from "../../../../src/core/broker/transactions/participant/aborted-offsets.ts";
import type { AskLeaders, TransactionRequest } from "../../../../src/core/broker/transactions/transactions-port.ts";
import type { TopicPartition } from "../../../../src/core/cluster/view.ts";
import { type Committed, EntryKind, type Placed, type Proposal } from "../../../../src/core/replica/replica-ports.ts";
import { offerKafkaBatch } from "../../../../src/protocols/kafka/listener/records/offer-kafka-batch.ts";
import { holdInTransaction } from "../../../../src/protocols/kafka/state/groups/hold-in-transaction.ts";
import { kafkaGroupsOf } from "../../../../src/protocols/kafka/state/groups/local-kafka-groups.ts";
import { attachGroups } from "../../../protocols/kafka/state/groups/attach-groups.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { FakeGroupsView } from "../../../support/fake-groups-view.ts";
import { FakeReplica } from "../../../support/fake-replica.ts";
import { FakeView } from "../../../support/fake-view.ts";
import { kafkaBatch, kafkaRecord, recordsOfKafkaBatch } from "../../../support/kafka-records.ts";
import { noQueues } from "../../../support/no-queues.ts";
import { wallTime } from "../../../support/wall-time.ts";
import { SeededRandom } from "../../consensus/seeded-random.ts";

export const COORDINATOR = { topic: COORDINATOR_TOPIC, partition: 0 };
export const GROUPS = { topic: KAFKA_GROUPS_TOPIC, partition: 0 };
export const orders = (partition: number): TopicPartition => ({ topic: "orders", partition });

/** A leader that commits one entry at a time, and can lose its term. */
class SteppedReplica extends FakeReplica {
  readonly applied: Frame[] = [];
  readonly #clock: FakeClock;
  readonly #proposed: { readonly proposal: Proposal; readonly done: (outcome: Committed | Error) => void }[] = [];

  constructor(id: ReplicaSetId, clock: FakeClock) {
    super(id);
    this.#clock = clock;
  }

  override propose(
    proposal: Proposal,
    done: (outcome: Committed | Error) => void,
    options: { placed?: (at: Placed) => void } = {},
  ): void {
    this.#proposed.push({ proposal, done });
    options.placed?.({ index: logIndex(0), term: this.term, baseOffset: offset(0) });
  }

  commitOne(): void {
    const next = this.#proposed.shift();
    next?.done({ ...this.#apply(next.proposal), replicasOnDisk: 2 });
  }

  /**
   * The next leader has the first `kept` open proposals, and starts from a snapshot. No proposer learns its outcome.
   */
  elect(kept: number): void {
    const open = this.#proposed.splice(0);
    this.serving = false;
    for (const { proposal } of open.slice(0, kept)) this.#apply(proposal);
    for (const { done } of open) done(new QuireError("WRITE_OUTCOME_UNKNOWN", "the leader has changed"));
    this.machine.restore(Buffer.from(this.machine.snapshot()));
    this.term = term(this.term + 1);
    this.serving = true;
  }

  #apply({
    kind,
    body,
    batch = plainHeader(body),
    isTransactional = false,
    bodyFormat = bodyFormatOf(kind),
  }: Proposal): Placed {
    const place = { index: logIndex(this.applied.length + 1), term: this.term, baseOffset: this.machine.nextOffset };
    const rest = { offsetSpan: batch.recordCount, acceptedTimeMs: this.#clock.wallMs(), recordIndex: undefined };
    const frame: Frame = { version: 2, kind, body, batch, isTransactional, bodyFormat, ...place, ...rest };
    this.applied.push(frame);
    this.machine.apply(frame);
    return place;
  }
}

/**
 * A real data plane that leads all partitions. A seed decides the order of messages and commits. While `isShaken` is
 * set, it also repeats, delays and loses messages, and holds elections. The body of a batch is the text by which a test
 * knows it.
 */
export class ShakenBroker {
  readonly clock = new FakeClock();
  readonly random: SeededRandom;
  readonly dataPlane: LocalDataPlane;
  readonly groups = new FakeGroupsView();
  isShaken = false;
  /** Messages between leaders for which this returns true wait until it returns false. */
  isHeldBack: (request: TransactionRequest) => boolean = () => false;
  readonly #view = new FakeView(1);
  readonly #replicas = new Map<ReplicaSetId, SteppedReplica>();
  readonly #messages: (() => void)[] = [];
  readonly #soon: (() => void)[] = [];
  /** The coordinator in `COORDINATOR` has the multiples of 6. */
  #lastId = 0;

  constructor(seed = 1) {
    this.random = new SeededRandom(seed);
    this.clock.soon = (run) => void this.#soon.push(run);
    for (const topic of [
      this.#view.addTopic("orders", 2),
      this.#view.addTopic(COORDINATOR_TOPIC),
      this.#view.addTopic(KAFKA_GROUPS_TOPIC),
    ]) {
      for (const { replicaSetId, partition } of topic.assignments) {
        this.#replicas.set(replicaSetId, new SteppedReplica(replicaSetId, this.clock));
        this.#view.setLeader({ topic: topic.name, partition }, 1, 1);
      }
    }
    const askLeaders = (requests: readonly TransactionRequest[]) => requests.map((request) => this.#ask(request));
    this.dataPlane = new LocalDataPlane({
      scheduler: new Scheduler(this.clock),
      ...noQueues,
      ...{
        hasRoom: () => true,
        hasRoomAt: () => true,
        recordBytesMax: MIB,
        batchBytesMax: MIB,
        inflightBytesMax: MIB,
        fetchWaitersMax: 1,
      },
      askLeaders: askLeaders as AskLeaders,
      view: this.#view,
      replicaOf: (id) => this.#replicas.get(id),
      clock: this.clock,
      time: wallTime(this.clock),
      producerEpoch: () => undefined,
      groups: this.groups,
      metrics: noOpMetrics,
      settings: { producers: { perPartitionMax: 1_000, expireMs: 60_000 } },
    });
    attachGroups(this.dataPlane);
  }

  get coordinator(): KafkaCoordinator {
    return this.dataPlane.transactions.kafkaCoordinator(COORDINATOR);
  }

  replica(at: TopicPartition): SteppedReplica {
    return this.#replicas.get(this.#view.partition(at)?.replicaSetId as ReplicaSetId) as SteppedReplica;
  }

  async init(
    transactionalId: string,
    { timeoutMs = 60_000, replaces }: { timeoutMs?: number; replaces?: KafkaProducer | undefined } = {},
  ): Promise<KafkaProducer> {
    this.#lastId += 6;
    return {
      transactionalId,
      ...(await this.coordinator.init({ transactionalId, timeoutMs, spareId: this.#lastId, replaces })),
    };
  }

  /** Ends a transaction like a client of Kafka 4. */
  async endEpoch({ transactionalId, producerId, producerEpoch }: KafkaProducer, commit: boolean): Promise<KafkaWriter> {
    const producer = { transactionalId, producerId, producerEpoch };
    const next = await this.coordinator.endEpoch(producer, commit, async () => (this.#lastId += 6));
    return { transactionalId, ...next, adds: true };
  }

  add(producer: KafkaProducer, ...partitions: TopicPartition[]): Promise<void> {
    return this.coordinator.add(
      producer,
      partitions.map((at) => this.replica(at).replicaSetId),
    );
  }

  /** Writes one record. Without a transactional id, the producer is only idempotent. */
  write(
    { transactionalId, producerId, producerEpoch, adds }: KafkaWriter,
    at: TopicPartition,
    baseSequence: number,
    text: string,
  ): Promise<ProduceResult> {
    const batch = {
      ...offerKafkaBatch(kafkaBatch([kafkaRecord("key", text, 0)])),
      producerId,
      producerEpoch,
      baseSequence,
    };
    const request: ProduceRequest = {
      ...at,
      acks: "quorum",
      timeoutMs: 30_000,
      batch,
      isTransactional: transactionalId !== "",
    };
    return new Promise((resolve, reject) => {
      const done = (outcome: ProduceResult | Error): void =>
        outcome instanceof Error ? reject(outcome) : resolve(outcome);
      if (transactionalId === "") this.dataPlane.produce(request, done);
      else this.dataPlane.produceInTransaction(request, { transactionalId, adds }, done);
    });
  }

  /** Lets a transaction hold the offset 1 of a group. */
  hold(producer: KafkaWriter, groupId: string): Promise<unknown> {
    const offsets = [{ replicaSetId: this.replica(orders(0)).replicaSetId, offset: 1, leaderEpoch: -1, metadata: "" }];
    const committer = { memberId: "", instanceId: null, generation: -1, isTransactional: true };
    return holdInTransaction(this.dataPlane.transactions, kafkaGroupsOf(this.dataPlane).at(GROUPS), {
      producer,
      groupId,
      committer,
      offsets,
    });
  }

  offsetOf(groupId: string): "none" | "held" | "committed" {
    const [found] = kafkaGroupsOf(this.dataPlane).at(GROUPS).offsets(groupId);
    if (found === undefined) return "none";
    return found.isHeld ? "held" : "committed";
  }

  /** Returns the texts of the records that are not aborted. */
  texts(at: TopicPartition): string[] {
    const { applied, machine } = this.replica(at);
    const kept = applied.filter(
      ({ kind, baseOffset }) => kind === EntryKind.records && !machine.stateOf(AbortedOffsets).has(baseOffset),
    );
    return kept.flatMap(({ body }) => recordsOfKafkaBatch(body).map(({ value }) => String(value)));
  }

  elect(at: TopicPartition): void {
    const replica = this.replica(at);
    // A real replica refuses the steps that a former term still had to propose.
    this.#endTurn();
    replica.elect(this.random.below(3));
    this.#view.setLeader(at, 1, replica.term);
  }

  /** Delivers a request and its answer. A request that is `repeatable` may arrive again much later. */
  send<Answer>(handle: () => Promise<Answer>, { repeatable = false } = {}): Promise<Answer | QuireError> {
    const answer = async (): Promise<Answer | QuireError> => {
      try {
        return await handle();
      } catch (thrown) {
        if (thrown instanceof QuireError) return thrown;
        throw thrown;
      }
    };
    if (repeatable && this.#happens(4)) this.clock.after(this.random.below(400), () => void answer());
    return new Promise((resolve) => {
      const lost = new QuireError("BROKER_UNREACHABLE", "a message was lost");
      if (this.#happens(20)) this.#messages.push(() => resolve(lost));
      else
        this.#messages.push(
          () => void answer().then((outcome) => this.#messages.push(() => resolve(this.#happens(20) ? lost : outcome))),
        );
    });
  }

  /** Runs the broker until the promise is settled. */
  async until<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    const settled = (): void => {
      isSettled = true;
    };
    promise.then(settled, settled);
    for (let steps = 0; !isSettled; steps++) {
      if (steps > 100_000) throw new Error("the promise is never settled");
      await this.#step();
    }
    return await promise;
  }

  /** Runs the broker for a simulated time. */
  run(forMs: number): Promise<void> {
    return this.until(new Promise((resolve) => this.clock.after(forMs, resolve)));
  }

  async #step(): Promise<void> {
    for (const replica of this.#replicas.values()) if (this.random.oneIn(2)) replica.commitOne();
    for (let left = Math.ceil(this.#messages.length / 2); left > 0; left--)
      this.#messages.splice(this.random.below(this.#messages.length), 1)[0]?.();
    this.clock.advance(5);
    await new Promise(setImmediate);
    this.#endTurn();
    if (this.#happens(40)) this.elect(this.random.pick([COORDINATOR, GROUPS, orders(0), orders(1)]) as TopicPartition);
  }

  #endTurn(): void {
    while (this.#soon.length > 0) this.#soon.shift()?.();
  }

  async #ask(request: TransactionRequest): Promise<unknown> {
    while (this.isHeldBack(request)) await new Promise<void>((resolve) => this.clock.after(5, resolve));
    const answer = await this.send(() => this.dataPlane.transactions.answer(request), { repeatable: true });
    if (this.#happens(10)) await new Promise<void>((resolve) => this.clock.after(this.random.below(200), resolve));
    return answer;
  }

  #happens(oneIn: number): boolean {
    return this.isShaken && this.random.oneIn(oneIn);
  }
}
