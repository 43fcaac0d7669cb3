import { QuireError } from "../../base/errors.ts";
import { checkGroupName } from "../../base/names.ts";
import type { ResetAnswerMessage } from "../../wire/generated/messages.ts";
import { groupService } from "../../wire/services.ts";
import { fromStatus } from "../../wire/status.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";
import { checkNames, refuse } from "../options/option-checks.ts";
import { type TopicPosition, toPositionMessage } from "../read/topic-position.ts";
import { allPages } from "../shared/all-pages.ts";
import {
  type GroupDescription,
  type GroupSummary,
  groupSummary,
  kafkaPartitionDescription,
  memberDescription,
  partitionDescription,
} from "./group-description.ts";

export interface GroupOptions extends CallLimits {
  /** Whether the name is the id of a group of Kafka's clients. Default: false. */
  readonly kafka?: boolean;
}

export interface ResetGroupOptions extends GroupOptions {
  /**
   * The topics whose offsets are reset: a list of names, or an object with the partition numbers of each topic. An
   * empty list of numbers means all partitions.
   */
  readonly topics: Readonly<Record<string, readonly number[]>> | readonly string[];
  /** The new position. An offset must be at least the log start offset and at most the high watermark. */
  readonly to: TopicPosition | { readonly offset: number };
  /** Whether to return the result without moving the offsets. Default: false. */
  readonly validateOnly?: boolean;
}

export interface ResetPartition {
  readonly topic: string;
  readonly partition: number;
  /** The committed offset before the reset. Undefined if there was none, or if it is unknown. */
  readonly before: number | undefined;
  /**
   * The committed offset after the reset. With `validateOnly`, the offset that the reset would commit. Undefined if
   * `error` is set.
   */
  readonly offset: number | undefined;
  readonly error: QuireError | undefined;
}

const PAGE_SIZE = 1_000;
const RESET_NAMES = ["topics", "to", "validateOnly", "kafka", "timeoutMs", "signal"];

/** Administers consumer groups. `Quire.groups` returns this object. */
export class Groups {
  readonly #metadata: Metadata;
  readonly #adminTimeoutMs: number;

  /** @internal */
  constructor(metadata: Metadata, adminTimeoutMs: number) {
    this.#metadata = metadata;
    this.#adminTimeoutMs = adminTimeoutMs;
  }

  /**
   * Returns all groups whose names begin with `prefix`, sorted by name. Default: all groups. `withKafka` adds the
   * groups of Kafka's clients.
   */
  async list(
    options: CallLimits & { readonly prefix?: string; readonly withKafka?: boolean } = {},
  ): Promise<readonly GroupSummary[]> {
    const { prefix = "", withKafka = false, ...limits } = options;
    const own = await this.#list({ namePrefix: prefix, kafka: false }, limits);
    if (!withKafka) return own;
    const others = await this.#list({ namePrefix: prefix, kafka: true }, limits);
    return [...own, ...others].sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name));
  }

  async #list(
    selection: { readonly namePrefix: string; readonly kafka: boolean },
    limits: CallLimits,
  ): Promise<readonly GroupSummary[]> {
    const pages = await allPages((pageToken) =>
      this.#metadata.calls.call(groupService.ListGroups, { pageSize: PAGE_SIZE, pageToken, ...selection }, limits),
    );
    return pages.flatMap(({ groups }) => groups.map(groupSummary));
  }

  /**
   * Returns the members of a group, and its partitions with their owners, offsets and lag.
   *
   * @throws QuireError GROUP_NOT_FOUND, INVALID_NAME
   */
  async describe(group: string, { kafka = false, ...limits }: GroupOptions = {}): Promise<GroupDescription> {
    const named = nameFields(group, kafka);
    const pages = await allPages((pageToken) =>
      this.#metadata.calls.call(groupService.DescribeGroup, { ...named, pageToken }, limits),
    );
    const summary = pages.at(-1)?.summary ?? null;
    if (summary === null) throw new QuireError("INTERNAL", "the broker's answer lacks the group");
    return {
      ...groupSummary(summary),
      memberList: pages.flatMap(({ members }) => members).map(memberDescription),
      partitions: pages
        .flatMap(({ partitions }) => partitions)
        .map(kafka ? kafkaPartitionDescription : partitionDescription),
    };
  }

  /**
   * Moves the committed offsets of a group, which must have no members. Creates the group if it does not exist. Returns
   * a result for each partition.
   *
   * @throws QuireError GROUP_NOT_EMPTY, TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, INVALID_FIELD, INVALID_NAME,
   *   INVALID_SETTING, QUOTA_EXCEEDED, CONFLICT
   */
  async reset(group: string, options: ResetGroupOptions): Promise<readonly ResetPartition[]> {
    checkNames("reset", options, RESET_NAMES);
    const { topics, to, validateOnly = false, kafka = false, ...limits } = options;
    const named = nameFields(group, kafka);
    const list = Array.isArray(topics)
      ? topics.map((topic: string) => [topic, []] as const)
      : Object.entries((topics ?? {}) as Record<string, readonly number[]>);
    if (list.length === 0) refuse("topics", "topics is empty; name at least one topic");
    const request = {
      ...named,
      topics: list.map(([topic, partitions]) => ({ topic, partitions })),
      position: toPositionMessage("to", to, ["timestampMs", "offset"]),
      validateOnly,
    };
    const { answers } = await this.#metadata.calls.call(groupService.ResetOffsets, request, {
      timeoutMs: this.#adminTimeoutMs,
      ...limits,
    });
    return answers.map(resetPartition);
  }

  /**
   * Deletes a group, which must have no members, and its committed offsets.
   *
   * @throws QuireError GROUP_NOT_FOUND, GROUP_NOT_EMPTY, INVALID_NAME
   */
  async delete(group: string, { kafka = false, ...limits }: GroupOptions = {}): Promise<void> {
    const named = nameFields(group, kafka);
    let mayBeDeleted = false;
    try {
      await this.#metadata.calls.call(
        groupService.DeleteGroup,
        named,
        { timeoutMs: this.#adminTimeoutMs, ...limits },
        () => {
          mayBeDeleted = true;
        },
      );
    } catch (error) {
      if (!(mayBeDeleted && error instanceof QuireError && error.reason === "GROUP_NOT_FOUND")) throw error;
    }
  }
}

/** A Kafka group has a field of its own, because a Quire group may have the same name. */
function nameFields(group: string, isKafka: boolean): { readonly group: string } | { readonly kafkaGroup: string } {
  if (isKafka) return { kafkaGroup: group };
  checkGroupName(group);
  return { group };
}

function resetPartition({ topic, partition, offset, error, offsetBefore }: ResetAnswerMessage): ResetPartition {
  const failure = error === null ? undefined : fromStatus(error);
  return { topic, partition, before: offsetBefore, offset: failure === undefined ? offset : undefined, error: failure };
}
