import { unreachable } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import { metadataBehind } from "../../../base/refusals.ts";
import type { Scheduler } from "../../../base/scheduler/scheduler.ts";
import { COORDINATOR_TOPIC, coordinatorOf } from "../../../base/topics/coordinator-topic.ts";
import type { TopicPartition } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { KafkaCoordinator } from "../kafka-transactions/kafka-coordinator.ts";
import { TransactionalIds } from "../kafka-transactions/transactional-ids.ts";
import { findState } from "../partition/partition-state.ts";
import { Coordinator } from "./coordinator/coordinator.ts";
import { CoordinatorState } from "./coordinator/coordinator-state.ts";
import { MarkerSender } from "./coordinator/marker-sender.ts";
import { mergeTransactions } from "./merge-transactions.ts";
import { type ActiveProducer, activeProducers, type ProducerQuery } from "./participant/active-producers.ts";
import { HoldTimes } from "./participant/hold-times.ts";
import { type HoldUp, holdUpOf, longestByTopic } from "./participant/hold-ups.ts";
import { OpenTransactions } from "./participant/open-transactions.ts";
import { OpenWatch } from "./participant/open-watch.ts";
import { Participant, type ParticipantServices } from "./participant/participant.ts";
import type {
  ReportedTransaction,
  RequestKind,
  TransactionAnswer,
  TransactionReport,
  TransactionRequest,
} from "./transactions-port.ts";

/** The participants and the coordinators among the partitions that this broker leads. */
export class LocalTransactions {
  readonly #services: ParticipantServices;
  readonly #watch: OpenWatch;
  readonly #markers: MarkerSender;
  readonly #holdTimes: HoldTimes;
  readonly #unwatchView: () => void;
  /** Partitions that this broker has begun to lead before its cluster metadata knew them. */
  readonly #unplaced = new Set<ReplicaSetId>();

  constructor(options: Omit<ParticipantServices, "opened" | "heldUp"> & { readonly scheduler: Scheduler }) {
    const { view, clock, metrics } = options;
    const holdSeconds = metrics.histogram("quire_transaction_hold_duration_seconds", {});
    const heldUp = (ms: number): void => {
      holdSeconds.record(ms / 1_000);
      this.#holdTimes.add(ms);
    };
    this.#services = { ...options, opened: (participant) => this.#watch.add(participant), heldUp };
    this.#watch = new OpenWatch(options);
    this.#markers = new MarkerSender(options);
    this.#holdTimes = new HoldTimes(clock);
    this.#unwatchView = view.watch(({ leaders }) => {
      for (const id of [...this.#unplaced, ...leaders]) this.#resume(id);
    });
    metrics.gauge("quire_transactions_open", (report) => report(this.report().total, {}));
    metrics.gauge("quire_transaction_oldest_open_seconds", (report) =>
      report((this.report().open[0]?.openMs ?? 0) / 1_000, {}),
    );
  }

  /**
   * Returns the participant of a replica that is serving. Must be called before a batch of a transaction is proposed.
   *
   * @throws QuireError NOT_READY
   */
  participant(at: TopicPartition, replica: Replica): Participant {
    if (replica.leadership.find(Participant) === undefined) this.#checkCoordinators();
    return this.#participantOf(at, replica);
  }

  /**
   * Kafka's clients find their coordinator themselves, so their requests are never forwarded.
   *
   * @throws QuireError the errors of a partition that this broker does not serve
   */
  kafkaCoordinator(at: TopicPartition): KafkaCoordinator {
    return this.#coordinator(at).kafka;
  }

  /** @throws QuireError the errors of a partition that this broker does not serve */
  activeProducers(at: TopicPartition, query: ProducerQuery): Promise<ActiveProducer[]> {
    return activeProducers(this.#services.partitions.serving(at).replica, query);
  }

  /** @throws QuireError the refusal of the request, and the errors of a partition that this broker does not serve */
  async answer(request: TransactionRequest): Promise<TransactionAnswer<RequestKind>> {
    switch (request.kind) {
      case "register":
        return await this.#coordinator(request).register(request);
      case "fence":
        await this.#coordinator(request).fence(request);
        return null;
      case "end": {
        const coordinator = this.#coordinator(request);
        return { committed: await coordinator.end(request), term: coordinator.term };
      }
      case "outcome":
        return await this.#coordinator(request).outcome(request);
      case "describe":
        return this.#coordinator(request).describe(request.producerId);
      case "pause":
        return await this.#coordinator(request).pause(request.pauseMs);
      case "resume":
        return await this.#coordinator(request).resume();
      case "admit":
        return await this.kafkaCoordinator(request).admit(request);
      case "hold-offset":
        return await this.#participant(request).holdOffset(request);
      case "hold-jobs":
        return await this.#participant(request).holdJobs(request);
      case "marker":
        await this.#mark(request);
        return null;
      default:
        return unreachable(request);
    }
  }

  /** Notes that the connection of a producer has ended. Has no effect unless this broker is its coordinator. */
  producerLost(producerId: number, user: string | undefined): void {
    const { view, replicaOf } = this.#services;
    const id = view.partition(coordinatorOf(producerId))?.replicaSetId;
    const replica = id === undefined ? undefined : replicaOf(id);
    replica?.leadership.find(Coordinator)?.lost(producerId, user);
  }

  report(): TransactionReport {
    const nowMs = this.#services.clock.monotonicMs();
    const parts = this.#watch.participants.flatMap(({ at, open }) =>
      [...open].map(([{ producerId, epoch, ranges }, sinceMs]): ReportedTransaction => {
        const records = ranges.reduce((sum, [from, to]) => sum + to - from, 0);
        return { producerId, epoch, openMs: Math.floor(nowMs - sinceMs), records, partitionCount: 1, partitions: [at] };
      }),
    );
    return { ...mergeTransactions(parts), ...this.#holdTimes.summary() };
  }

  holdUps(): HoldUp[] {
    const nowMs = this.#services.clock.monotonicMs();
    return longestByTopic(this.#watch.participants.flatMap((participant) => holdUpOf(participant, nowMs) ?? []));
  }

  close(): void {
    this.#unwatchView();
    this.#watch.close();
    this.#markers.close();
  }

  async #mark(request: TransactionRequest<"marker">): Promise<void> {
    const participant = this.#participant(request);
    // The topic was deleted and created again, and one of the two brokers does not know it yet.
    if (participant.replica.replicaSetId !== request.participant)
      throw metadataBehind(this.#services.view.self, request.topic);
    await participant.mark(request, request.commit, request.isAwaited);
  }

  #participant(at: TopicPartition): Participant {
    return this.participant(at, this.#services.partitions.serving(at).replica);
  }

  #participantOf(at: TopicPartition, replica: Replica): Participant {
    return replica.leadership.state(Participant, () => new Participant(at, replica, this.#services));
  }

  #coordinator({ topic, partition }: TopicPartition): Coordinator {
    this.#checkCoordinators();
    return this.#coordinatorOf({ topic, partition }, this.#services.partitions.serving({ topic, partition }).replica);
  }

  /** Refuses while the cluster has no coordinators, because nothing would end a transaction. */
  #checkCoordinators(): void {
    const { view } = this.#services;
    if (view.topic(COORDINATOR_TOPIC) !== undefined) return;
    throw new QuireError(
      "NOT_READY",
      `broker ${view.self} knows no coordinators of transactions yet; ` +
        "call RegisterProducer first, or try again in a moment",
      {
        retryAfterMs: 50,
      },
    );
  }

  #coordinatorOf(at: TopicPartition, replica: Replica): Coordinator {
    return replica.leadership.state(Coordinator, () => new Coordinator(at, replica, this.#services, this.#markers));
  }

  /** Continues the work of the former leader, if this broker has become the leader of a partition. */
  #resume(id: ReplicaSetId): void {
    const { view, replicaOf } = this.#services;
    const replica = replicaOf(id);
    this.#unplaced.delete(id);
    if (replica?.serving !== true) return;
    const isParticipant = findState(replica, OpenTransactions)?.isEmpty === false;
    const isCoordinator =
      findState(replica, CoordinatorState)?.isEmpty === false ||
      findState(replica, TransactionalIds)?.isEmpty === false;
    if (!isParticipant && !isCoordinator) return;
    const found = view.partitionOf(id);
    if (found === undefined) return void this.#unplaced.add(id);
    const at = { topic: found.topic.name, partition: found.partition.partition };
    if (isParticipant) this.#participantOf(at, replica);
    else this.#coordinatorOf(at, replica);
  }
}
