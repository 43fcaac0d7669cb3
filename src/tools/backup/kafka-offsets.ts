/**
 * Captures and restores the offsets of Kafka's groups. Their coordinators store them, so the capture of a partition
 * lacks them.
 *
 * The capture uses the calls of `quire group`. A coordinator answers them without confirming its leadership, so offsets
 * may be stale, which repeats records but skips none.
 */
import { QuireError } from "../../base/errors.ts";
import { printable } from "../../base/text/printable.ts";
import type { BackupCalls, KafkaPosition } from "../../client/backup/backup-calls.ts";
import type { TopicDescription } from "../../client/index.ts";
import { forEachLimited } from "./for-each-limited.ts";
import { chainName, type GroupOffset } from "./manifest.ts";
import type { TopicPoint } from "./restore-point.ts";

export interface KafkaOffsets {
  /** By the `chainName` of their partition. */
  readonly offsets: ReadonlyMap<string, readonly GroupOffset[]>;
  readonly warnings: readonly string[];
}

const CALLS_AT_ONCE = 32;

/** Names a group for the terminal. Its id is any text. */
export const kafkaGroupText = (group: string): string => `Kafka group ${printable(JSON.stringify(group))}`;

export async function captureKafkaOffsets(
  calls: BackupCalls,
  topics: readonly TopicDescription[],
): Promise<KafkaOffsets> {
  const ids = new Map(topics.map(({ name, topicId }) => [name, topicId]));
  const offsets = new Map<string, GroupOffset[]>();
  const warnings: string[] = [];
  await forEachLimited(await calls.kafkaGroups(), CALLS_AT_ONCE, async ({ name: group }) => {
    try {
      for (const { topic, partition, ...committed } of await calls.kafkaOffsets(group, (name) => ids.has(name))) {
        const chain = chainName(ids.get(topic) as string, partition);
        offsets.getOrInsert(chain, []).push({ group, ...committed });
      }
    } catch (thrown) {
      // The id that one consumer has chosen must not stop all backups.
      if (!(thrown instanceof QuireError && thrown.reason === "INVALID_NAME" && group.endsWith("*")))
        throw aboutGroup(group, thrown);
      warnings.push(
        `${kafkaGroupText(group)} is not in the backup, because its id ends in *; back up as an administrator`,
      );
    }
  });
  return { offsets, warnings };
}

/**
 * Needs the restored records. Leaves the offsets alone that a group has already, so that a repeated restore moves no
 * group back.
 */
export async function restoreKafkaOffsets(
  calls: BackupCalls,
  topics: readonly { name: string; source: TopicPoint }[],
  signal: AbortSignal,
): Promise<void> {
  const byGroup = new Map<string, KafkaPosition[]>();
  for (const { name: topic, source } of topics.filter((each) => kafkaGroupsOf(each.source).length > 0)) {
    const { partitions: now } = await calls.capture(
      source.partitions.map((_, partition) => ({ topic, topicId: "", partition })),
    );
    for (const [partition, { kafkaGroups = [] }] of source.partitions.entries()) {
      for (const { group, offset, metadata } of kafkaGroups) {
        const position = { topic, partition, metadata, offset: Math.max(offset, now[partition]?.startOffset ?? 0) };
        byGroup.getOrInsert(group, []).push(position);
      }
    }
  }
  const names = new Set(topics.map(({ name }) => name));
  const placeOf = ({ topic, partition }: KafkaPosition): string => `${topic}/${partition}`;
  await forEachLimited(byGroup, CALLS_AT_ONCE, async ([group, positions]) => {
    signal.throwIfAborted();
    try {
      const present = new Set((await calls.kafkaOffsets(group, (name) => names.has(name))).map(placeOf));
      const missing = positions.filter((position) => !present.has(placeOf(position)));
      const [error] = await calls.setKafkaOffsets(group, missing);
      if (error !== undefined) throw error;
    } catch (thrown) {
      throw aboutGroup(group, thrown);
    }
  });
}

export const kafkaGroupsOf = ({ partitions }: TopicPoint): string[] =>
  [...new Set(partitions.flatMap(({ kafkaGroups = [] }) => kafkaGroups.map(({ group }) => group)))].sort();

/** The message of a broker can contain the id as it is. */
function aboutGroup(group: string, thrown: unknown): unknown {
  if (!(thrown instanceof QuireError)) return thrown;
  return new QuireError(thrown.reason, `${kafkaGroupText(group)}: ${printable(thrown.message)}`, {
    details: thrown.details,
  });
}
