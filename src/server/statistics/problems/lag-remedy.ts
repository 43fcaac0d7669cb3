/** Chooses the remedy for a group that falls further and further behind. */
import { formatCount, formatShare, plural } from "../../../base/text/format.ts";
import type { GrownTopic } from "../../../base/topics/growth.ts";
import type { Backlog, PartitionBacklog } from "../../../core/broker/group-offsets/backlog.ts";

export interface LaggingGroup {
  readonly members: number;
  /** Quire's consumers process all their partitions at the same time, so another one adds nothing but CPU time. */
  readonly clients: "quire" | "kafka" | "other";
  /** The number of partitions in the topic of `backlog.worst`. */
  readonly topicPartitions: number;
  readonly backlog: Backlog;
  /** Whether the backlog or its rates are from before the last growth of that topic, or from the wait after it. */
  readonly isOutdated?: boolean;
}

/** A partition lags if its oldest record has this age. Consumers that keep up commit more often. */
const LAGGING_MS = 10_000;
/** Twice the time that a rate normally covers. */
const RATE_SPAN_MS_MAX = 60_000;
/** Fewer records say nothing about keys. */
const SAMPLE_RECORDS_MIN = 20;
const KEY_SHARE = 0.5;
/** A key with this share is the cause too if its records alone arrive faster than they are processed. */
const OVERLOADING_KEY_SHARE = 0.2;
const KEYLESS_SHARE = 0.9;
/** The advised partitions can process this much more than arrives, so that the group also catches up. */
const HEADROOM = 1.25;
/** Beyond this, a queue group is the cheaper way to process many records at a time. */
const PARTITIONS_MAX = 200;

/** Returns one sentence without a final dot, with the numbers that lead to it. */
export function lagRemedy(group: LaggingGroup): string {
  const { members, clients, backlog } = group;
  const read = backlog.partitions.filter(({ waits }) => !waits);
  const lagging = read.filter(({ lagMs }) => lagMs >= LAGGING_MS).length;
  const key = busyKey(backlog);
  const next = key ?? waiting(backlog) ?? outdated(group);
  // With more partitions than consumers, the consumer of a lagging partition also spends time on others.
  if (members >= (key === undefined ? read.length : lagging)) return next ?? moreAtATime(group);
  const start =
    `Start more consumers, up to ${formatCount(read.length)}: the group has ${formatCount(members)}, ` +
    `and lags in ${formatCount(lagging)} of ${plural(read.length, "partition")}`;
  if (next !== undefined) return `${start}. ${next}`;
  if (clients !== "quire") return start;
  const [first = "", ...rest] = moreAtATime(group);
  return `${start}. If they mostly wait, for example for a database, ${first.toLowerCase()}${rest.join("")}`;
}

function busyKey({ worst, sample }: Backlog): string | undefined {
  if (sample?.topKey === undefined || sample.records < SAMPLE_RECORDS_MIN) return undefined;
  const share = sample.topKey.records / sample.records;
  if (share < (share * overloadOf(worst) >= 1 ? OVERLOADING_KEY_SHARE : KEY_SHARE)) return undefined;
  const { topic, partition } = worst;
  return (
    `One key has ${formatShare(share)} of ${plural(sample.records, "sampled record")} in partition ${partition} of ` +
    `topic ${topic}, and more partitions cannot divide a key. Give its records several keys, or process them faster. ` +
    `To see the key, run \`quire consume ${topic} --partition ${partition} --from ${sample.topKey.offset} --count 1 --json\``
  );
}

function waiting({ partitions, worst }: Backlog): string | undefined {
  const count = partitions.filter(({ topic, waits }) => waits && topic === worst.topic).length;
  if (count === 0) return undefined;
  return (
    `${plural(count, "new partition")} of topic ${worst.topic} ${count === 1 ? "waits" : "wait"} until the group ` +
    "has processed the records from before the growth, which further partitions would not speed up"
  );
}

/** Partitions cannot be removed, so old rates must not lead to further ones. */
function outdated({ isOutdated, backlog }: LaggingGroup): string | undefined {
  if (isOutdated !== true) return undefined;
  return (
    `Topic ${backlog.worst.topic} has new partitions, whose effect cannot be measured yet. ` +
    "Look again a minute after the group has processed the records from before they were added"
  );
}

/** Whether a group is before a fence of the topic, or has passed one so recently that its rates include the wait. */
export function isNearFence({ partitions, worst }: Backlog, { growths = [] }: Pick<GrownTopic, "growths">): boolean {
  return partitions.some(({ topic, partition, offset, lagRecords, recordsPerSecond }) => {
    if (topic !== worst.topic || lagRecords + recordsPerSecond === 0) return false;
    const measuredFrom = offset - (recordsPerSecond * RATE_SPAN_MS_MAX) / 1_000;
    return growths.some(
      ({ from, fences }) => partition < from && measuredFrom < (fences[partition] ?? Number.POSITIVE_INFINITY),
    );
  });
}

function moreAtATime({ clients, topicPartitions, backlog: { worst, sample } }: LaggingGroup): string {
  const { topic, partition, recordsPerSecond } = worst;
  const rates =
    `partition ${partition} of topic ${topic} gets ${perSecond(arrivalRateOf(worst))} records per second, ` +
    `and its consumer processes ${perSecond(recordsPerSecond)}`;
  // Remoting's clients cannot use a queue group, and keep their order by the choice of a partition, without keys.
  if (
    clients !== "other" &&
    sample !== undefined &&
    sample.records >= SAMPLE_RECORDS_MIN &&
    sample.keyless >= KEYLESS_SHARE * sample.records
  )
    return (
      `Use a ${clients === "kafka" ? "share" : "queue"} group, which runs many records of a partition at a time: ` +
      `${formatShare(sample.keyless / sample.records)} of ${plural(sample.records, "sampled record")} have no key, ${rates}`
    );
  const partitions = topicPartitions * Math.max(2, Math.ceil(HEADROOM * overloadOf(worst)));
  if (partitions > PARTITIONS_MAX)
    return (
      "Use a queue group with order by key, which runs many keys of a partition at a time: " +
      `${rates}, so the group would need ${plural(partitions, "partition")}`
    );
  return (
    `Add partitions with \`quire topic update ${topic} --partitions ${partitions} --keep-order\`` +
    `${clients === "quire" ? "" : ", and as many consumers"}: ${rates}`
  );
}

/** The whole backlog has arrived since its oldest record. */
const arrivalRateOf = ({ lagRecords, lagMs }: PartitionBacklog): number => (1_000 * lagRecords) / Math.max(1, lagMs);

/** Returns how many times faster records arrive than they are processed, or 1 if that is unknown. */
const overloadOf = (backlog: PartitionBacklog): number =>
  backlog.recordsPerSecond > 0 ? arrivalRateOf(backlog) / backlog.recordsPerSecond : 1;

const perSecond = (rate: number): string => (rate < 10 ? String(Number(rate.toPrecision(2))) : formatCount(rate));
