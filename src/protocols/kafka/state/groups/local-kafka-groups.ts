import { assert } from "../../../../base/assert.ts";
import { QuireError } from "../../../../base/errors.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import type { Timer } from "../../../../base/ports.ts";
import { KAFKA_GROUPS_TOPIC } from "../../../../base/topics/coordinator-topic.ts";
import type { LeaderPart, LeaderParts } from "../../../../core/broker/partition/leader-parts.ts";
import { PartitionState } from "../../../../core/broker/partition/partition-state.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import type { Replica } from "../../../../core/replica/replica-ports.ts";
import { KafkaGroupCoordinator, type KafkaGroupServices } from "./kafka-group-coordinator.ts";
import { kafkaCoordinatorOf } from "./kafka-groups-port.ts";

/** The longest time between two searches for expired offsets. */
const EXPIRY_MS_MAX = 60_000;
const EXPIRY_MS_MIN = 100;

export const kafkaGroupsOf = ({ parts }: { readonly parts: LeaderParts }): LocalKafkaGroups =>
  parts.get(LocalKafkaGroups);

/** The coordinators of Kafka's groups among the partitions that this broker leads. Without any, it has no timer. */
export class LocalKafkaGroups implements LeaderPart {
  readonly #services: KafkaGroupServices;
  #coordinatorCount = 0;
  readonly #unwatchView: () => void;
  #expiry: Timer | undefined;

  constructor(services: KafkaGroupServices) {
    this.#services = services;
    // A new leader starts without a request, because the sessions of members that have died must end.
    this.#unwatchView = services.view.watch(() => void this.coordinators());
  }

  /**
   * Returns the coordinator of a group.
   *
   * @throws QuireError as `ServedPartitions.serving`; TOPIC_NOT_FOUND before the first group of the cluster
   */
  of(groupId: string): KafkaGroupCoordinator {
    return this.at(kafkaCoordinatorOf(groupId));
  }

  /** Returns the coordinator of a partition of `$groups`. @throws QuireError as `of` */
  at(at: TopicPartition): KafkaGroupCoordinator {
    assert(at.topic === KAFKA_GROUPS_TOPIC, "groups are coordinated in their internal topic");
    return this.#coordinatorOf(at.partition, this.#services.partitions.serving(at).replica);
  }

  /** Returns the coordinators of this broker that are serving. */
  coordinators(): KafkaGroupCoordinator[] {
    return this.#replicas().flatMap(([partition, replica]) =>
      replica.serving ? this.#coordinatorOf(partition, replica) : [],
    );
  }

  /** Whether this broker was just elected for a partition, whose groups are still missing from `coordinators`. */
  get isLoading(): boolean {
    return this.#replicas().some(([, replica]) => replica.role === "leader" && !replica.serving);
  }

  close(): void {
    this.#unwatchView();
  }

  #replicas(): [partition: number, replica: Replica][] {
    const { view, replicaOf, partitions } = this.#services;
    return (view.topic(KAFKA_GROUPS_TOPIC)?.assignments ?? []).flatMap(
      ({ partition, replicaSetId }): [number, Replica][] => {
        const replica = replicaOf(replicaSetId);
        return replica !== undefined && partitions.runs(replica) ? [[partition, replica]] : [];
      },
    );
  }

  #coordinatorOf(partition: number, replica: Replica): KafkaGroupCoordinator {
    return replica.leadership.state(KafkaGroupCoordinator, () => this.#start(partition, replica));
  }

  #start(partition: number, replica: Replica): KafkaGroupCoordinator {
    assert(replica.machine instanceof PartitionState, "coordinators are partitions");
    const { clock, settings } = this.#services;
    const periodMs = Math.max(EXPIRY_MS_MIN, Math.min(EXPIRY_MS_MAX, settings.offsetsRetentionMs / 4));
    if (this.#coordinatorCount++ === 0) this.#expiry = clock.every(periodMs, () => this.#expire());
    onAbort(replica.leadership.signal, () => {
      if (--this.#coordinatorCount === 0) this.#expiry?.cancel();
    });
    return new KafkaGroupCoordinator(
      { topic: KAFKA_GROUPS_TOPIC, partition },
      replica,
      replica.machine,
      this.#services,
    );
  }

  #expire(): void {
    for (const coordinator of this.coordinators()) {
      coordinator.expire().catch((thrown: unknown) => {
        if (!(thrown instanceof QuireError)) throw thrown;
        this.#services.logger.debug(
          { ...coordinator.at, why: thrown.message },
          "could not delete expired offsets; trying again later",
        );
      });
    }
  }
}
