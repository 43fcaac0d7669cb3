/**
 * Saves MQTT's mappings, retained messages and sessions. They are progress, so this precedes the capture of the
 * partitions.
 */

import { QuireError } from "../../../../base/errors.ts";
import { KIB } from "../../../../base/limits.ts";
import { MQTT_PARTITIONS } from "../../../../base/topics/coordinator-topic.ts";
import type { BackupPartition } from "../../../../client/backup/backup-calls.ts";
import type { PartRun } from "../../../../tools/backup/backup-part.ts";
import { placesOf } from "../../../../tools/backup/capture.ts";
import { forEachLimited } from "../../../../tools/backup/for-each-limited.ts";
import { mqttKey, type SavedFile } from "../../../../tools/backup/manifest.ts";
import { saveFile } from "../../../../tools/backup/save-file.ts";
import { MqttBackupCalls } from "../../client/mqtt-backup-calls.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import { isKnownToDrop } from "../dropping-kind.ts";
import type { CoordinatorBackup, MqttBackup, RetainedBackup } from "./saved-mqtt.ts";

const FILE_BYTES = 512 * KIB;
const EXPORTS_AT_ONCE = 4;
const EXPORTS_MAX = 5;
/** Finds the beginnings of these rows in a page. Within a text, the quotes would be escaped. */
const SESSION_ROWS = /\["(session|subscription)",/g;

/** Returns undefined if no wanted topic holds MQTT messages, and no import is to be saved. */
export async function captureMqtt(run: PartRun): Promise<MqttBackup | undefined> {
  const { version, topics: all } = await run.calls.of(MqttBackupCalls).sources();
  const sources = all.filter(({ topic }) => run.isWanted(topic));
  const dropsDenied = run.isWhole && (await isKnownToDrop(run.quire));
  if (sources.length === 0 && !dropsDenied) return undefined;
  const table = await run.quire.mqtt().mappings().catch(undefinedIfDenied);
  if (table === undefined)
    return void run.warnings.add(
      "MQTT's mappings, retained messages and sessions are not saved, because the user may not describe the cluster",
    );
  const topics = new Map(
    sources.map(({ topicId, firstOffsets }) => [topicId, { topicId, firstOffsets, retained: [] as RetainedBackup[] }]),
  );
  const places = (await run.calls.topics()).filter(({ topicId }) => topics.has(topicId)).flatMap(placesOf);
  await forEachLimited(places, EXPORTS_AT_ONCE, async (place) => {
    const retained = topics.get(place.topicId)?.retained ?? [];
    retained[place.partition] = await saveRetained(run, place);
  });
  const coordinators: CoordinatorBackup[] = [];
  // One at a time, because each export occupies its leader for a moment.
  while (coordinators.length < MQTT_PARTITIONS) coordinators.push(await saveSessions(run, coordinators.length));
  return {
    ...table,
    version,
    topics: [...topics.values()],
    coordinators,
    ...(dropsDenied && { dropsDenied }),
    hasCurrentScans: true,
  };
}

function undefinedIfDenied(thrown: unknown): undefined {
  if (!(thrown instanceof QuireError && thrown.reason === "PERMISSION_DENIED")) throw thrown;
}

async function saveRetained(run: PartRun, place: BackupPartition): Promise<RetainedBackup> {
  const [before] = (await run.calls.capture([place])).partitions;
  const files: SavedFile[] = [];
  const parts: Buffer[] = [];
  let messages = 0;
  let bytes = 0;
  for (let after: string | undefined = ""; after !== undefined;) {
    run.signal.throwIfAborted();
    const { records, recordCount, hasMore, next } = await run.calls
      .of(MqttBackupCalls)
      .exportRetained({ topic: place.topic, partition: place.partition, after });
    after = hasMore ? next : undefined;
    parts.push(records);
    messages += recordCount;
    bytes += records.length;
    if (bytes === 0 || (hasMore && bytes < FILE_BYTES)) continue;
    files.push(await saveFile(run, mqttKey, Buffer.concat(parts.splice(0))));
    bytes = 0;
  }
  return { offset: before?.open[0]?.from ?? before?.endOffset ?? 0, messages, files };
}

async function saveSessions(run: PartRun, coordinator: number, attempt = 1): Promise<CoordinatorBackup> {
  const files: SavedFile[] = [];
  let subscriptions = 0;
  let hasLargeSessions = false;
  try {
    for (let pageToken = ""; ;) {
      run.signal.throwIfAborted();
      const { page, nextPageToken, sessions, topicIds } = await run.calls
        .of(MqttBackupCalls)
        .exportSessions({ coordinator, pageToken });
      if (page !== "") files.push(await saveFile(run, mqttKey, Buffer.from(page)));
      for (const [, kind] of page.matchAll(SESSION_ROWS)) {
        subscriptions = kind === "session" ? 0 : subscriptions + 1;
        hasLargeSessions ||= subscriptions > mqttLimits.smallSession.subscriptions;
      }
      if (nextPageToken === "")
        return {
          sessions,
          topicIds: files.length > 0 ? topicIds : [],
          files,
          ...(hasLargeSessions && { hasLargeSessions }),
        };
      pageToken = nextPageToken;
    }
  } catch (thrown) {
    if (attempt === EXPORTS_MAX || !(thrown instanceof QuireError && thrown.reason === "PRECONDITION_FAILED"))
      throw thrown;
    return await saveSessions(run, coordinator, attempt + 1);
  }
}
