import { partitionOfKey } from "../../base/algorithms/murmur2.ts";
import { QuireError } from "../../base/errors.ts";
import { transactionLimits } from "../../base/limits.ts";
import type { Random } from "../../base/ports.ts";
import { flowLimits } from "../../base/queues/flow-link.ts";
import { partitionNotFound } from "../../base/refusals.ts";
import { openPartitionsOf, routedByFor, routingKeyOf } from "../../base/topics/key-routing.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { TopicRoute } from "../connection/metadata-cache.ts";
import { recordBytesMaxOf, recordTooLarge } from "../produce/topic-writer.ts";
import type { CommitRequest } from "./commit-request.ts";
import type { StagedRecord } from "./staged-record.ts";

/**
 * Chooses the partitions of the records in one attempt. The records of a topic without a key share a partition, which
 * keeps the participants few.
 */
export class RecordPlacer {
  /** The routes by which keys have chosen partitions, by topic. The metadata may change before the records are sent. */
  readonly keyedRoutes = new Map<string, TopicRoute>();
  readonly #metadata: Metadata;
  readonly #random: Random;
  /** By topic. */
  readonly #keyless = new Map<string, number>();
  /** The routes of the partitions of all ready requests. */
  readonly #participants = new Set<unknown>();
  readonly #jobIds = new Set<string>();
  #flowJobs = 0;

  constructor(metadata: Metadata, random: Random) {
    this.#metadata = metadata;
    this.#random = random;
  }

  /** The number of partitions of all ready requests. */
  get partitions(): number {
    return this.#participants.size;
  }

  /**
   * Sets the partition of each record. Returns `ready` if all partitions of the request have leaders. A request that
   * began without them would hold up the readers of its other partitions. Returns a record whose topic or partition
   * must be looked up first, and `later` if the attempt has no room for the partitions or flows of the request.
   *
   * @throws QuireError RECORD_TOO_LARGE, PARTITION_NOT_FOUND, INVALID_TRANSACTION, TRANSACTION_TOO_LARGE
   */
  place({ records, offset, job }: CommitRequest): "ready" | "leaderless" | "later" | StagedRecord {
    const { cache } = this.#metadata;
    if (this.#flowJobs >= flowLimits.jobsPerCommit && records.some(({ flow }) => flow !== undefined)) return "later";
    const source = offset ?? job;
    // A deleted source gets no leader again. The attempt begins, and its refusal ends the request.
    const sourceRoute = source && cache.topic(source.topic)?.partitions[source.partition];
    let isReady =
      source === undefined || sourceRoute === undefined || cache.leader(source.topic, source.partition) !== undefined;
    const participants = new Set<unknown>();
    if (source !== undefined) participants.add(sourceRoute ?? source);
    let previous: StagedRecord | undefined;
    let keyedRoute: TopicRoute | undefined;
    for (const record of records) {
      const { topic, chosenPartition: partition } = record;
      const key = partition === undefined ? routingKeyOf(record) : undefined;
      if (record.clusterId && record.clusterId !== cache.clusterId) throw otherCluster(record, cache.clusterId);
      const route = cache.topic(topic);
      if (route === undefined) return record;
      // The route may be from the answer to `create` or `update`, and would then never get its missing leaders.
      if (previous?.topic !== topic) this.#metadata.follow(topic);
      const partitions = route.partitions.length;
      if (partition !== undefined && (!Number.isSafeInteger(partition) || partition < 0))
        throw partitionNotFound(topic, partition, partitions);
      if (partition !== undefined && partition >= partitions) return record;
      const bytesMax = recordBytesMaxOf(cache, route);
      if (record.bytes > bytesMax) record.dropTraceHeaders();
      if (record.bytes > bytesMax) throw recordTooLarge(topic, record.bytes, bytesMax);
      if (key === undefined) record.partition = partition ?? this.#anyPartition(topic, route);
      else {
        const among = partitionOfKey(key, partitions);
        const { growths } = route;
        record.partition = growths === undefined ? among : among % routedByFor({ partitions, growths }, among);
        if (keyedRoute !== route) this.keyedRoutes.set(topic, route);
        keyedRoute = route;
      }
      if (previous?.partition !== record.partition || previous.topic !== topic) {
        isReady &&= cache.leader(topic, record.partition) !== undefined;
        participants.add(route.partitions[record.partition]);
      }
      previous = record;
    }
    if (participants.size > transactionLimits.participants) throw tooManyPartitions(participants.size);
    for (const { flow } of records) flow?.link(this.#random.uuid());
    if (!isReady) return "leaderless";
    if (!this.#claimIds(records)) return "later";
    for (const record of records) if (record.job?.flow != null) this.#flowJobs += 1;
    return this.#admit(participants);
  }

  /**
   * Returns false if a flow has an id of another request. That request may still fail, so it must not make the flow
   * fail.
   */
  #claimIds(records: readonly StagedRecord[]): boolean {
    if (records.some(({ topic, job }) => job?.flow != null && this.#jobIds.has(`${topic}/${job.jobId}`))) return false;
    for (const { topic, job } of records) if (job?.jobId) this.#jobIds.add(`${topic}/${job.jobId}`);
    return true;
  }

  #admit(participants: ReadonlySet<unknown>): "ready" | "later" {
    let count = this.#participants.size;
    for (const route of participants) if (!this.#participants.has(route)) count += 1;
    if (count > transactionLimits.participants) return "later";
    for (const route of participants) this.#participants.add(route);
    return "ready";
  }

  #anyPartition(topic: string, route: TopicRoute): number {
    let partition = this.#keyless.get(topic);
    if (partition !== undefined) return partition;
    const partitions = openPartitionsOf(route, route.partitions.length);
    partition = this.#random.below(partitions);
    for (let tried = 1; tried < partitions && this.#metadata.cache.leader(topic, partition) === undefined; tried++)
      partition = (partition + 1) % partitions;
    this.#keyless.set(topic, partition);
    return partition;
  }
}

const otherCluster = ({ topic, clusterId }: StagedRecord, ownId: string): QuireError =>
  new QuireError(
    "INVALID_TRANSACTION",
    `topic ${topic} is from a client of cluster ${clusterId}, but the transaction runs in cluster ${ownId}; ` +
      "use topic.send for other clusters",
  );

const tooManyPartitions = (count: number): QuireError =>
  new QuireError(
    "TRANSACTION_TOO_LARGE",
    `the transaction would have ${count} partitions, and the limit is ${transactionLimits.participants}; ` +
      "divide it into smaller ones",
  );
