import { authorshipIn, type WithAuthorship } from "../../base/access/authors.ts";
import { QuireError } from "../../base/errors.ts";
import { normalFilter } from "../../base/filters/filter.ts";
import { backupLimits, kafkaGroupLimits, limits } from "../../base/limits.ts";
import type { RenameTopic } from "../../base/queues/flow-link.ts";
import type { QueueSettings } from "../../base/queues/queue-settings.ts";
import type {
  BackupPartitionMessage,
  CapturedPartitionMessage,
  CaptureJobsResponse,
  CapturePartitionsResponse,
  ExportJobDetailsRequest,
  ExportJobDetailsResponse,
  ScheduleMessage,
} from "../../wire/generated/messages.ts";
import { adminService, backupService, groupService, queueService } from "../../wire/services.ts";
import { fromStatus, isGrpcLimit } from "../../wire/status.ts";
import { type GroupPartitionDescription, partitionDescription } from "../admin/group-description.ts";
import { type TopicDescription, topicDescription } from "../admin/topic-description.ts";
import { configureQueue, type QueueConfiguration } from "../queue/configure-queue.ts";
import { allPages } from "../shared/all-pages.ts";
import { withoutMarks } from "../shared/without-marks.ts";
import { type StoredBatch, storedBatches } from "./chunk-codec.ts";
import { type BackupClient, LeaderCalls } from "./leader-calls.ts";

/** @internal */
export type { BackupPartitionMessage as BackupPartition, CapturedPartitionMessage as CapturedPartition };
/** @internal */
export type FinishedJobs = Pick<CaptureJobsResponse, "finished" | "deadLetters">;
/** @internal */
/** The backups of earlier releases lack `overlap` and `missed`. */
export type RawSchedule = Omit<ScheduleMessage, "nextMs" | "problem" | "heldBy" | "overlap" | "missed" | "authorship"> &
  Partial<Pick<ScheduleMessage, "overlap" | "missed">> &
  WithAuthorship;

/** @internal */
export type DetailsRequest = Omit<ExportJobDetailsRequest, "partition">;
/** @internal */
export type JobDetailsPage = ExportJobDetailsResponse;

/** @internal */
export interface RawQueue extends WithAuthorship {
  readonly id: number;
  readonly topic: string;
  readonly group: string;
  readonly settings: Partial<QueueSettings>;
  readonly shareGroup?: true;
}

/** @internal */
export interface KafkaPosition {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** The text that the consumer has committed with the offset. */
  readonly metadata?: string | undefined;
}

/** @internal */
type DescribedKafkaOffset = Omit<KafkaPosition, "offset"> & Pick<GroupPartitionDescription, "committed" | "error">;

/** @internal */
export interface ShareGroupConfigs {
  readonly group: string;
  readonly configs: readonly { readonly name: string; readonly value: string }[];
}

/** @internal */
export interface ExportedPage {
  readonly batches: readonly StoredBatch[];
  readonly nextOffset: number;
  readonly compactedOffset: number;
  readonly replacingOffset: number;
}

/**
 * The calls of `quire backup` and `quire restore` that the rest of the client does not offer. backup.proto describes
 * most of them.
 *
 * @internal
 */
export class BackupCalls {
  readonly #client: BackupClient;
  readonly #leaders: LeaderCalls;
  readonly #ofProtocols = new Map<unknown, unknown>();
  /** Falls if the offsets of all groups in this many partitions do not fit into a response. */
  #partitionsAtOnce: number = backupLimits.partitionsAtOnce;

  constructor(client: BackupClient) {
    this.#client = client;
    this.#leaders = new LeaderCalls(client);
  }

  /** Returns the backup calls of a protocol. */
  of<Calls>(callsClass: new (client: BackupClient) => Calls): Calls {
    return this.#ofProtocols.getOrInsertComputed(callsClass, () => new callsClass(this.#client)) as Calls;
  }

  /** Asks the controller first, because another broker may not know the newest topics and partitions yet. */
  async topics(): Promise<TopicDescription[]> {
    const { calls, cache } = this.#client.metadata;
    const pages = await allPages((pageToken) =>
      calls.callAt(
        cache.address(cache.controllerNodeId),
        adminService.ListTopics,
        { pageToken, pageSize: limits.pageSize },
        {},
      ),
    );
    return pages.flatMap(({ topics }) => topics.map(topicDescription));
  }

  /** Returns the configurations that Kafka clients have set. A list of topics omits them. */
  async kafkaConfigs(name: string): Promise<Record<string, string>> {
    const { calls, cache } = this.#client.metadata;
    const { topic } = await calls.callAt(cache.address(cache.controllerNodeId), adminService.GetTopic, { name }, {});
    return Object.fromEntries((topic?.settings?.kafkaConfigs ?? []).map((config) => [config.name, config.value ?? ""]));
  }

  /** Changes only the named configurations. Undefined removes one. */
  async setKafkaConfigs(topic: string, configs: Readonly<Record<string, string | undefined>>): Promise<void> {
    const settings = { kafkaConfigs: Object.entries(configs).map(([name, value]) => ({ name, value })) };
    const request = { topic: { name: topic, settings }, updateMask: { paths: ["settings.kafka_configs"] } };
    await this.#client.metadata.calls.call(adminService.UpdateTopic, request, this.#adminLimits());
  }

  async pauseCommits(pauseMs: number): Promise<string> {
    const timeoutMs = pauseMs + this.#client.options.adminTimeoutMs;
    return (await this.#client.metadata.calls.call(backupService.PauseCommits, { pauseMs }, { timeoutMs })).token;
  }

  async resumeCommits(token: string): Promise<boolean> {
    return (await this.#client.metadata.calls.call(backupService.ResumeCommits, { token })).undisturbed;
  }

  /**
   * Returns the state of each partition, and a cluster time after all of them. Each broker gets one request at a time.
   */
  async capture(
    places: readonly BackupPartitionMessage[],
    { withHalfMessages = false } = {},
  ): Promise<{ readonly partitions: readonly CapturedPartitionMessage[]; readonly timeMs: number }> {
    const partitions: CapturedPartitionMessage[] = [];
    let timeMs = 0;
    const askLeader = async (positions: number[]): Promise<void> => {
      while (positions.length > 0) {
        const answer = await this.#captureFirst(
          positions.slice(0, this.#partitionsAtOnce).map((at) => places[at] as BackupPartitionMessage),
          withHalfMessages,
        );
        for (const partition of answer.partitions) partitions[positions.shift() as number] = partition;
        timeMs = Math.max(timeMs, answer.timeMs);
      }
    };
    await this.#leaders.repeat(async () => {
      const byLeader = new Map<string, number[]>();
      for (const [at, place] of places.entries()) {
        if (partitions[at] !== undefined) continue;
        const leader = await this.#leaders.leaderOf(place);
        byLeader.getOrInsert(leader, []).push(at);
      }
      for (const outcome of await Promise.allSettled([...byLeader.values()].map(askLeader)))
        if (outcome.status === "rejected") throw outcome.reason;
    });
    return { partitions, timeMs };
  }

  /** Returns the pages as the broker has sent them, so that each fits into a call to `restoreJobs`. */
  async captureJobs(
    { id: queueId, topic }: Pick<RawQueue, "id" | "topic">,
    partition: number,
    { from = 0, withoutDeadLetters = false } = {},
  ): Promise<FinishedJobs[]> {
    const pages: FinishedJobs[] = [];
    for (let offset = from; ;) {
      const { finished, deadLetters, nextOffset } = await this.#leaders.transfer(
        { topic, partition },
        backupService.CaptureJobs,
        {
          queueId,
          partition,
          offset,
          withoutDeadLetters,
        },
      );
      if (finished.length > 0) pages.push({ finished, deadLetters });
      if (nextOffset === 0) return pages;
      offset = nextOffset;
    }
  }

  async restoreJobs(
    { id: queueId, topic }: Pick<RawQueue, "id" | "topic">,
    partition: number,
    jobs: FinishedJobs,
  ): Promise<void> {
    await this.#leaders.transfer({ topic, partition }, backupService.RestoreJobs, { queueId, partition, ...jobs });
  }

  indexAttachedJobs(
    partition: BackupPartitionMessage,
    offset: number,
  ): Promise<{ readonly nextOffset: number; readonly committedHalfMessages: readonly string[] }> {
    return this.#leaders.transfer(partition, backupService.IndexAttachedJobs, { partition, offset });
  }

  /** Returns the pages of one pass. */
  async *exportDetails(partition: BackupPartitionMessage, request: DetailsRequest): AsyncGenerator<JobDetailsPage> {
    for (let { cursor } = request; ;) {
      const page = await this.#leaders.transfer(partition, backupService.ExportJobDetails, {
        ...request,
        partition,
        cursor,
      });
      // A slice would keep the whole response in memory.
      cursor = Buffer.from(page.cursor);
      yield { ...page, cursor };
      if (!page.hasMore) return;
    }
  }

  async importDetails(
    partition: BackupPartitionMessage,
    page: Pick<JobDetailsPage, "details" | "linkedTopics">,
    groups: readonly string[],
    rename: RenameTopic,
  ): Promise<void> {
    const renames = page.linkedTopics.map((topic) => ({ topic, copy: rename(topic) }));
    await this.#leaders.transfer(partition, backupService.ImportJobDetails, {
      partition,
      groups,
      details: page.details,
      renames,
    });
  }

  async export(
    partition: BackupPartitionMessage,
    range: {
      readonly offset: number;
      readonly endOffset: number;
      readonly carried?: boolean;
      readonly withHidden?: boolean;
    },
  ): Promise<ExportedPage> {
    const page = await this.#leaders.transfer(partition, backupService.ExportBatches, { partition, ...range });
    return { ...page, batches: storedBatches(page.batches) };
  }

  async kafkaGroups(): Promise<{ readonly name: string; readonly members: number }[]> {
    const request = { kafka: true, pageSize: limits.pageSize };
    const pages = await allPages((pageToken) =>
      this.#leaders.repeat(() => this.#client.metadata.calls.call(groupService.ListGroups, { ...request, pageToken })),
    );
    return pages.flatMap(({ groups }) => groups);
  }

  /**
   * Returns the committed offsets of a Kafka group in the wanted topics, without those that open transactions hold.
   * Empty if the group does not exist.
   */
  kafkaOffsets(group: string, isWanted: (topic: string) => boolean): Promise<KafkaPosition[]> {
    return this.#leaders.repeat(async () =>
      (await this.describeKafkaOffsets(group)).flatMap(({ committed, error, ...position }) => {
        if (!isWanted(position.topic)) return [];
        if (error !== undefined) throw error;
        return committed === undefined ? [] : { ...position, offset: committed };
      }),
    );
  }

  /**
   * Like `kafkaOffsets`, but returns the errors of partitions. Such a partition shows no offset, even if the group has
   * one.
   */
  async describeKafkaOffsets(kafkaGroup: string): Promise<DescribedKafkaOffset[]> {
    const found: DescribedKafkaOffset[] = [];
    for (let pageToken = ""; ;) {
      const page = await this.#client.metadata.calls
        .call(groupService.DescribeGroup, { kafkaGroup, pageToken })
        .catch((thrown: unknown) => {
          if (!(thrown instanceof QuireError && thrown.reason === "GROUP_NOT_FOUND")) throw thrown;
        });
      if (page === undefined) return [];
      for (const message of page.partitions) {
        const { topic, partition, committed, error } = partitionDescription(message);
        found.push({
          topic,
          partition,
          committed,
          error,
          ...(message.kafkaMetadata && { metadata: message.kafkaMetadata }),
        });
      }
      if (page.nextPageToken === "") return found;
      pageToken = page.nextPageToken;
    }
  }

  /** Returns the errors of single partitions. The group must have no members. */
  async setKafkaOffsets(kafkaGroup: string, positions: readonly KafkaPosition[]): Promise<QuireError[]> {
    const errors: QuireError[] = [];
    for (const [topic, rest] of Map.groupBy(positions, (position) => position.topic)) {
      const hasMetadata = rest.some(({ metadata }) => metadata);
      while (rest.length > 0) {
        const own = rest.splice(0, hasMetadata ? kafkaGroupLimits.offsetMetadataAtOnce : rest.length);
        const kafkaMetadata = hasMetadata ? own.map(({ metadata = "" }) => metadata) : [];
        const topics = [
          {
            topic,
            partitions: own.map(({ partition }) => partition),
            offsets: own.map(({ offset }) => offset),
            kafkaMetadata,
          },
        ];
        const { answers } = await this.#client.metadata.calls.call(
          groupService.ResetOffsets,
          { kafkaGroup, topics },
          this.#adminLimits(),
        );
        for (const { error } of answers) if (error !== null) errors.push(fromStatus(error));
      }
    }
    return errors;
  }

  /** Asks the controller first, like `topics`. */
  async shareConfigs(): Promise<ShareGroupConfigs[]> {
    const { calls, cache } = this.#client.metadata;
    const pages = await allPages((pageToken) =>
      calls.callAt(
        cache.address(cache.controllerNodeId),
        backupService.ListShareConfigs,
        { pageToken },
        this.#adminLimits(),
      ),
    );
    return pages.flatMap(({ groups }) => groups);
  }

  async restoreShareConfigs(
    group: ShareGroupConfigs & { readonly replace?: boolean },
    signal?: AbortSignal,
  ): Promise<void> {
    await this.#client.metadata.calls.call(backupService.RestoreShareConfigs, group, {
      ...this.#adminLimits(),
      ...(signal && { signal }),
    });
  }

  async queues(): Promise<RawQueue[]> {
    const pages = await allPages((pageToken) =>
      this.#client.metadata.calls.call(queueService.ListQueues, { pageToken, withAuthors: true }),
    );
    const queues = pages.flatMap((page) => page.queues);
    return queues.map(({ id, topic, group, settings, shareGroup, authorship }) => {
      const { filter: message, ...others } = settings ?? {};
      const filter = normalFilter(message);
      return {
        id,
        topic,
        group,
        settings: { ...withoutMarks(others), ...(filter && { filter }) },
        ...(shareGroup && { shareGroup }),
        ...authorshipIn({ authorship }),
      };
    });
  }

  /** Creates or changes a queue group, and returns its id. */
  async configureQueue(queue: QueueConfiguration): Promise<number> {
    return (await configureQueue(this.#client.metadata, queue, this.#adminLimits())).id;
  }

  async schedules(): Promise<RawSchedule[]> {
    const pages = await allPages((pageToken) =>
      this.#client.metadata.calls.call(queueService.ListSchedules, { pageToken, withAuthors: true }),
    );
    const schedules = pages.flatMap((page) => page.schedules);
    return schedules.map(({ nextMs: _, problem: _problem, heldBy: _heldBy, authorship, ...schedule }) => ({
      ...withoutMarks(schedule),
      ...authorshipIn({ authorship }),
    }));
  }

  async setSchedule({ authorship, ...schedule }: RawSchedule): Promise<void> {
    await this.#client.metadata.calls.call(
      queueService.SetSchedule,
      { schedule, ...authorshipIn({ authorship }) },
      this.#adminLimits(),
    );
  }

  /** Captures as many of the first partitions as fit into a response. They must have the same leader. */
  async #captureFirst(
    partitions: readonly BackupPartitionMessage[],
    withHalfMessages: boolean,
  ): Promise<CapturePartitionsResponse> {
    try {
      return await this.#leaders.once(partitions[0] as BackupPartitionMessage, backupService.CapturePartitions, {
        partitions,
        withHalfMessages,
      });
    } catch (thrown) {
      if (partitions.length === 1 || !(thrown instanceof QuireError && isGrpcLimit(thrown))) throw thrown;
      this.#partitionsAtOnce = Math.ceil(partitions.length / 2);
      return await this.#captureFirst(partitions.slice(0, this.#partitionsAtOnce), withHalfMessages);
    }
  }

  #adminLimits(): { readonly timeoutMs: number } {
    return { timeoutMs: this.#client.options.adminTimeoutMs };
  }
}
