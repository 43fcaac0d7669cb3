/**
 * Replaces in an answer what a broker is free to choose: ids, brokers, times, texts of errors and the order of sets.
 */
import { ZERO_UUID } from "../../../src/protocols/kafka/protocol/empty-values.ts";
import { type FetchedPartition, fetchedRecords, shownBytes } from "./fetched-records.ts";
import { BASE_MS } from "./requests.ts";
import { OWN } from "./step.ts";

type Fields = Readonly<Record<string, unknown>>;

const IDS: Readonly<Record<string, string>> = {
  topicId: "topic",
  producerId: "producer",
  memberId: "member",
  leader: "member",
  clusterId: "cluster",
};
const NO_IDS: ReadonlySet<unknown> = new Set([ZERO_UUID, -1, "", null]);
const NO_TEXTS: ReadonlySet<unknown> = new Set([null, "", "NONE"]);
/** Only whether these have a value is compared. */
const CHOICES = /^(leaderId|nodeId|controllerId|port|leaderEpoch|coordinatorEpoch|partitionSize|(total|usable)Bytes)$/;
const TEXTS = /^(logDir|documentation|\w+ErrorMessage)$/;
const TIMES = /^(timestamp|logAppendTimeMs|lastTimestamp|transactionStartTimeMs)$/;
const OFFSETS = /^(offset|baseOffset|highWatermark|lastStableOffset|currentTxnStartOffset|endOffset)$/;
/** The order of these lists has a meaning. */
const ORDERED = /^(records|headers|synonyms|filterResults|acquiredRecords)$/;
/** The fields that name an item of a set. */
const KEYS = ["name", "topic", "topicId", "groupId", "key", "transactionalId", "resourceName", "resourceType", "user"];
const MORE_KEYS = ["patternType", "partitionIndex", "partition", "index", "memberId", "producerId", "brokerId"];
const ACL_KEYS = ["principal", "host", "operation", "permissionType", "entity", "entityType", "mechanism"];

export interface Context {
  /** Whether a fetched record was asked for. */
  readonly isWanted: (offset: number) => boolean;
  /** The offsets of the transaction markers in the partition that was asked, which are not counted. */
  readonly markers: readonly number[];
}

export class Comparable {
  readonly #name: string;
  readonly #ids = new Map<string, string>();

  constructor(name: string) {
    this.#name = name;
  }

  /** Other topic ids, such as that of a topic that was only validated, are all alike. */
  nameTopic(topicId: string): void {
    this.#idOf("topic", topicId);
  }

  /** Ids are numbered in the order in which the side meets them. */
  #idOf(kind: string, id: unknown): string {
    return this.#ids.getOrInsertComputed(
      `${kind} ${id}`,
      () => `${kind} ${[...this.#ids.keys()].filter((key) => key.startsWith(kind)).length + 1}`,
    );
  }

  of(answer: object, context: Context): Fields {
    const fields: Record<string, unknown> = { ...answer };
    if ("records" in fields) {
      const acquired = fields["acquiredRecords"] as
        | Record<"firstOffset" | "lastOffset" | "deliveryCount", number>[]
        | undefined;
      const isAcquired = (offset: number): boolean =>
        acquired?.some(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset) ?? true;
      fields["records"] = fetchedRecords(answer as FetchedPartition, (at) => context.isWanted(at) && isAcquired(at));
      fields["abortedTransactions"] = undefined;
      // A broker may divide the offsets into ranges as it likes.
      fields["acquiredRecords"] = acquired?.flatMap(({ firstOffset, lastOffset, deliveryCount }) =>
        Array.from({ length: lastOffset - firstOffset + 1 }, (_, at) => ({ offset: firstOffset + at, deliveryCount })),
      );
    }
    if ("errorMessage" in fields)
      fields["errorMessage"] = fields["errorCode"] === 0 && !NO_TEXTS.has(fields["errorMessage"]);
    // A coordinator is free to choose which member gets which partition.
    if ("topicPartitions" in fields)
      fields["topicPartitions"] = (fields["topicPartitions"] as { partitions: number[] }[]).map((topic) => ({
        ...topic,
        partitions: topic.partitions.length,
      }));
    return Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, this.#value(key, value, context)]));
  }

  #value(key: string, value: unknown, context: Context): unknown {
    if (Buffer.isBuffer(value)) return shownBytes(Buffer.from(this.#text(value.toString("latin1")), "latin1"));
    if (Array.isArray(value)) return this.#list(key, value, context);
    if (typeof value === "object" && value !== null) return this.of(value, context);
    const kind = IDS[key];
    if (kind === "topic" && !NO_IDS.has(value)) return this.#ids.get(`topic ${value}`) ?? "another topic";
    if (kind !== undefined && !NO_IDS.has(value)) return this.#idOf(kind, value);
    if (typeof value === "string") return value !== "" && TEXTS.test(key) ? "text" : this.#text(value);
    if (typeof value !== "number" || value < 0) return value;
    if (CHOICES.test(key)) return "any";
    // The times that steps name are before the run, or far in the future.
    if (TIMES.test(key) && value > BASE_MS + 50_000 && value < Date.now() + 60_000) return "now";
    return OFFSETS.test(key) ? value - context.markers.filter((marker) => marker < value).length : value;
  }

  #text(text: string): string {
    return text.replaceAll(this.#name, OWN);
  }

  #list(key: string, list: readonly unknown[], context: Context): unknown {
    if (/^(replicaNodes|isrNodes)$/.test(key)) return list.length;
    const items = list.map((item) => this.#value("", item, context));
    if (key === "configs") return Object.fromEntries((items as Fields[]).map(({ name, ...rest }) => [name, rest]));
    if (key === "" || ORDERED.test(key)) return items;
    const sortKey = (item: unknown): string =>
      typeof item === "object"
        ? JSON.stringify([...KEYS, ...MORE_KEYS, ...ACL_KEYS].map((field) => (item as Fields)[field]))
        : JSON.stringify(item);
    return items.toSorted((one, other) => sortKey(one).localeCompare(sortKey(other), "en"));
  }
}
