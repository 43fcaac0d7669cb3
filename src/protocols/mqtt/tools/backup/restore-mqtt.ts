/** Carries out an `MqttPlan` after the records are restored. Every step can be repeated. */

import type { Quire } from "../../../../client/index.ts";
import type { Destination } from "../../../../tools/backup/destination.ts";
import { forEachLimited } from "../../../../tools/backup/for-each-limited.ts";
import { chainName, mqttKey, type SavedFile } from "../../../../tools/backup/manifest.ts";
import { addMilestone, Milestone } from "../../../../tools/backup/milestones.ts";
import { MqttBackupCalls } from "../../client/mqtt-backup-calls.ts";
import type { SavedRow } from "../../state/sessions/backup/saved-rows.ts";
import { type MqttPlan, sessionOrigin } from "./plan-mqtt.ts";
import type { CoordinatorBackup } from "./saved-mqtt.ts";

interface Run {
  readonly calls: MqttBackupCalls;
  readonly signal: AbortSignal;
  read(file: SavedFile): Promise<Buffer>;
}

const CALLS_AT_ONCE = 4;

/** @returns warnings */
export async function restoreMqtt(
  quire: Quire,
  destination: Destination,
  plan: MqttPlan,
  signal: AbortSignal,
): Promise<string[]> {
  const read = (file: SavedFile): Promise<Buffer> => {
    signal.throwIfAborted();
    return destination.content(mqttKey(file), file);
  };
  const run = { calls: (await quire.backupCalls()).of(MqttBackupCalls), signal, read };
  const warnings: string[] = [];
  if (plan.table !== undefined) await quire.mqtt().setMappings(plan.table, { signal });
  for (const topic of plan.retained) {
    const skipped = await restoreRetained(run, topic);
    if (skipped > 0)
      warnings.push(
        `retained messages of ${topic.name} (${skipped}) are left out, ` +
          "because their MQTT topics are mapped to other Quire topics",
      );
    else await addMilestone(quire, [topic], Milestone.mqtt, signal);
  }
  const cuts = await retainedCuts(plan.coordinators.values(), read);
  if (plan.hasCurrentScans) await restoreOffsets(run, plan, cuts);
  if (cuts.size > 0 && !(plan.hasCurrentScans && plan.hasSameMappings)) {
    const cause = plan.hasCurrentScans
      ? "the cluster maps MQTT topics to other partitions"
      : "the backup was made below feature level 10";
    warnings.push(
      `MQTT sessions that were waiting for retained messages may get them more than once, because ${cause}`,
    );
  }
  const lost = await restoreSessions(run, plan, await sessionOrigin(quire, plan.topics));
  if (lost > 0) warnings.push(`MQTT subscribers lose the waiting messages (${lost}) whose records are not restored`);
  return warnings;
}

/**
 * Restores the retained messages. All saved messages precede the later records, because a name's record can be in any
 * partition. Returns the number of skipped messages.
 */
async function restoreRetained(
  { calls, signal, read }: Run,
  { name: topic, source, retained, firstOffsets }: MqttPlan["retained"][number],
): Promise<number> {
  let total = 0;
  await forEachLimited(retained.entries(), CALLS_AT_ONCE, async ([partition, { files }]) => {
    for (const file of files) {
      const { skipped } = await calls.restoreRetained({ topic, partition, records: await read(file) });
      total += skipped;
    }
  });
  await forEachLimited(source.partitions.entries(), CALLS_AT_ONCE, async ([partition, { endOffset: to }]) => {
    for (let from = Math.max(retained[partition]?.offset ?? 0, firstOffsets[partition] ?? 0); from < to;) {
      signal.throwIfAborted();
      from = (await calls.restoreRetained({ topic, partition, replay: { from, to } })).nextOffset;
    }
  });
  return total;
}

/**
 * Restores the offsets of retained messages. Without its offset, a retained message counts as older than every
 * subscription, even if it is in the subscription's backlog.
 *
 * The offsets come from the restored records, and only where a session needs them. A message without a record is in no
 * backlog. Backups from below feature level 10 get none, because their scans may be older than their mappings, and must
 * search again.
 */
async function restoreOffsets(
  { calls, signal }: Run,
  { topics }: MqttPlan,
  cuts: ReadonlyMap<string, number>,
): Promise<void> {
  for (const { name: topic, source } of topics) {
    await forEachLimited(source.partitions.entries(), CALLS_AT_ONCE, async ([partition, { endOffset: to }]) => {
      for (let from = cuts.get(chainName(source.topicId, partition)) ?? to; from < to;) {
        signal.throwIfAborted();
        from = (await calls.restoreRetained({ topic, partition, replay: { from, to }, onlyOffsets: true })).nextOffset;
      }
    });
  }
}

/**
 * Restores the sessions. All pages are staged first. A shared group would otherwise expel the members whose sessions
 * have not arrived. Returns the number of lost messages.
 */
async function restoreSessions({ calls, signal, read }: Run, plan: MqttPlan, origin: string): Promise<number> {
  await forEachLimited(plan.coordinators, CALLS_AT_ONCE, async ([coordinator, { files }]) => {
    for (const [number, file] of files.entries())
      await calls.stageSessions({ coordinator, origin, number, page: String(await read(file)) });
  });
  // An older scan may have passed the present home of a moved message. It must take the mappings as changed, and search
  // again.
  const hasSameMappings = plan.hasSameMappings && plan.hasCurrentScans;
  let lost = 0;
  // One at a time, because each import occupies its replicas for a moment.
  for (const [coordinator, { files, topicIds }] of plan.coordinators) {
    signal.throwIfAborted();
    const topics = plan.topics
      .filter(({ source }) => topicIds.includes(source.topicId))
      .map(({ name, source }) => ({
        savedTopicId: source.topicId,
        topic: name,
        endOffsets: source.partitions.map(({ endOffset }) => endOffset),
      }));
    lost += (await calls.restoreSessions({ coordinator, origin, pages: files.length, topics, hasSameMappings })).lost;
  }
  return lost;
}

/**
 * Finds the sessions that are still owed retained messages. They get the messages from some offset on through their
 * backlogs instead. Returns the lowest such offset of each partition, by its `chainName`.
 */
async function retainedCuts(
  coordinators: Iterable<CoordinatorBackup>,
  read: (file: SavedFile) => Promise<Buffer>,
): Promise<Map<string, number>> {
  const chains = new Map<number, string>();
  const cuts = new Map<string, number>();
  const lower = (source: number, offset: number): void => {
    const chain = chains.get(source);
    if (chain !== undefined) cuts.set(chain, Math.min(offset, cuts.get(chain) ?? offset));
  };
  for (const file of [...coordinators].flatMap(({ files }) => files)) {
    for (const row of JSON.parse(String(await read(file))) as SavedRow[]) {
      if (row[0] === "source") chains.set(row[1], chainName(row[2], row[3]));
      if (row[0] === "scan") for (const [source, offset] of row[2]) lower(source, offset);
      if (row[0] !== "flight") continue;
      const [, source, offset, , , isReleased, retainedName] = row;
      if (retainedName !== "" && !isReleased) lower(source, Math.max(0, offset + 1));
    }
  }
  return cuts;
}
