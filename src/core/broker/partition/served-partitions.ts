import { QuireError } from "../../../base/errors.ts";
import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import { leaderUnknown, metadataNotRead, notLeader, partitionNotFound, topicNotFound } from "../../../base/refusals.ts";
import { COORDINATOR_TOPIC, KAFKA_GROUPS_TOPIC } from "../../../base/topics/coordinator-topic.ts";
import type { ClusterView, PartitionInfo, TopicInfo, TopicPartition } from "../../cluster/view.ts";
import type { LeaderHint, Replica } from "../../replica/replica-ports.ts";

/** A partition for which this broker answers requests. */
export interface ServedPartition {
  readonly topic: TopicInfo;
  readonly replica: Replica;
}

/** Decides whether this broker may answer requests for a partition. A NOT_LEADER error names the leader. */
export class ServedPartitions {
  readonly #view: ClusterView;
  readonly #replicaOf: (id: ReplicaSetId) => Replica | undefined;
  #closed: QuireError | undefined;

  constructor(view: ClusterView, replicaOf: (id: ReplicaSetId) => Replica | undefined) {
    this.#view = view;
    this.#replicaOf = replicaOf;
  }

  get self(): NodeId {
    return this.#view.self;
  }

  /**
   * Closes the leaderships of the partitions. `leading` and `serving` then throw `why`, and `runs` returns false. The
   * coordinators of MQTT go on, because closing connections still store their last steps.
   */
  close(why: QuireError): void {
    this.#closed = why;
    const internal = [COORDINATOR_TOPIC, KAFKA_GROUPS_TOPIC].flatMap((name) => this.#view.topic(name) ?? []);
    for (const { assignments } of [...this.#view.topics(), ...internal])
      for (const { replicaSetId } of assignments) this.#replicaOf(replicaSetId)?.leadership.close(why);
  }

  /**
   * Whether this broker still runs the replica and accepts requests for it. A stopping broker refuses requests before
   * its replicas stop.
   */
  runs(replica: Replica): boolean {
    return this.#closed === undefined && this.#replicaOf(replica.replicaSetId) === replica;
  }

  /**
   * Returns the partition if this broker leads it. This is enough to append a batch without a producer id, because a
   * leader may append entries from the beginning of its term.
   *
   * @param isUse false for a measurement, which must not keep the partition from being parked
   * @throws QuireError NOT_READY, TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, NOT_LEADER, LEADER_UNKNOWN, REPLICA_FAILED,
   *   SHUTTING_DOWN
   */
  leading(at: TopicPartition, isUse = true): ServedPartition {
    if (this.#closed !== undefined) throw this.#closed;
    const topic = this.#topic(at);
    const partition = topic.assignments[at.partition];
    if (partition === undefined)
      throw this.#view.ready
        ? partitionNotFound(at.topic, at.partition, topic.partitions)
        : metadataNotRead(this.#view.self);
    const replica = this.#replicaOf(partition.replicaSetId);
    if (replica?.failure !== undefined) {
      throw new QuireError(
        "REPLICA_FAILED",
        `the replica of ${name(at)} on broker ${this.#view.self} has stopped: ${replica.failure.message}; ` +
          "another replica takes over",
        {
          details: this.#details(at),
          cause: replica.failure,
        },
      );
    }
    if (replica === undefined || replica.role !== "leader") throw this.#notLeader(at, partition, replica);
    if (isUse) replica.noteUse?.();
    return { topic, replica };
  }

  /**
   * Returns the partition if this broker leads it and has applied an entry of its own term, which reads require. Before
   * that, the leader's state may lack entries that earlier leaders have committed.
   *
   * @throws QuireError as `leading`
   */
  serving(at: TopicPartition, isUse = true): ServedPartition {
    const { topic, replica } = this.leading(at, isUse);
    if (!replica.serving) {
      throw new QuireError(
        "NOT_READY",
        `broker ${this.#view.self} was just elected leader of ${name(at)} ` +
          "and its quorum has not confirmed it yet; try again in a moment",
        {
          details: { ...this.#details(at), term: replica.term },
          retryAfterMs: 20,
        },
      );
    }
    return { topic, replica };
  }

  /** Returns the partition if this broker is in `rack`, and its replica may serve readers as a follower. */
  following(at: TopicPartition, rack: string): ServedPartition | undefined {
    const view = this.#view;
    if (this.#closed !== undefined) return undefined;
    // Without a controller, this broker would not learn that a permission was withdrawn or the topic deleted.
    if (!view.ready || view.controller === undefined || view.broker(view.self)?.rack !== rack) return undefined;
    if (view.diskHealthOf(view.self) === "hung") return undefined;
    const topic = view.topic(at.topic);
    const partition = topic?.assignments[at.partition];
    const replica = partition && this.#replicaOf(partition.replicaSetId);
    if (topic === undefined || replica?.isInStep !== true) return undefined;
    // A replica that leaves the partition gets no further entries.
    return partition?.replicas.some(({ replicaId }) => replicaId === replica.replicaId)
      ? { topic, replica }
      : undefined;
  }

  /**
   * Replaces a NOT_LEADER or LEADER_UNKNOWN error of a replica, because replicas know no addresses. The new error is
   * NOT_LEADER with the leader's address, or LEADER_UNKNOWN if no other connected broker is known to lead the
   * partition. Returns other errors unchanged, and all errors if the partition was deleted.
   */
  explain(at: TopicPartition, error: Error): Error {
    if (!(error instanceof QuireError) || (error.reason !== "NOT_LEADER" && error.reason !== "LEADER_UNKNOWN"))
      return error;
    const partition = this.#view.partition(at);
    if (partition === undefined) return error;
    return this.#notLeader(at, partition, this.#replicaOf(partition.replicaSetId), error);
  }

  #topic(at: TopicPartition): TopicInfo {
    const topic = this.#view.topic(at.topic);
    if (topic !== undefined) return topic;
    throw this.#view.ready ? topicNotFound(at.topic) : metadataNotRead(this.#view.self);
  }

  #notLeader(at: TopicPartition, partition: PartitionInfo, replica: Replica | undefined, cause?: Error): QuireError {
    const leader = this.#newestLeader(partition.replicaSetId, replica);
    const broker = leader === undefined ? undefined : this.#view.broker(leader.nodeId);
    if (
      leader === undefined ||
      broker === undefined ||
      leader.nodeId === this.#view.self ||
      !this.#view.isAlive(leader.nodeId)
    ) {
      return leaderUnknown(this.#view.self, name(at), { details: this.#details(at), cause });
    }
    return notLeader(
      this.#view.self,
      name(at),
      { ...leader, address: broker.address },
      { details: this.#details(at), cause },
    );
  }

  /**
   * Returns the leader in the cluster view or the one that this broker's replica follows, whichever has the higher
   * term.
   */
  #newestLeader(id: ReplicaSetId, replica: Replica | undefined): LeaderHint | undefined {
    const announced = this.#view.seekLeader(id);
    const followed = replica?.leader ?? undefined;
    if (announced === undefined || followed === undefined) return announced ?? followed;
    return followed.term > announced.term ? followed : announced;
  }

  #details(at: TopicPartition): Record<string, string | number> {
    return { topic: at.topic, partition: at.partition };
  }
}

const name = (at: TopicPartition): string => `${at.topic}/${at.partition}`;
