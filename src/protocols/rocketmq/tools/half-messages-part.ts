import { namedThings } from "../../../base/text/named-things.ts";
import type { BackupPart, CapturedPart, PartRun, RestoreTarget } from "../../../tools/backup/backup-part.ts";
import { type CapturedTopic, placesOf } from "../../../tools/backup/capture.ts";
import { forEachLimited } from "../../../tools/backup/for-each-limited.ts";
import { chainName, halfFilesOf, halfKey, type SavedFile, type TopicBackup } from "../../../tools/backup/manifest.ts";
import type { PlannedTopic } from "../../../tools/backup/restore-plan.ts";
import { saveFile } from "../../../tools/backup/save-file.ts";
import { HalfBackupCalls } from "../client/half-backup-calls.ts";

const PARTITIONS_AT_ONCE = 8;
const TOPICS_AT_ONCE = 4;

export const halfMessagesPart: BackupPart = {
  field: "halfMessages",
  phase: "after-offsets",
  capture: saveHalfMessages,
  async plan(target) {
    const { point, topics, choices, checkFile } = target;
    if (!choices.groups) {
      const chosen = new Set(topics.map(({ source }) => source.name));
      const names = point.topics.flatMap((topic) =>
        chosen.has(topic.name) && halfFilesOf(topic).length > 0 ? topic.name : [],
      );
      return { leftOut: namedThings(names, "topic", "the half messages of") };
    }
    const files = topics.flatMap(({ source }) => halfFilesOf(source));
    if (files.length === 0) return { leftOut: [] };
    for (const file of files) checkFile(halfKey(file), file);
    const restore = new HalfRestore(target);
    return {
      leftOut: [],
      committedInStore: (topic, partition, ids) => restore.exclude(topic, partition, ids),
      restore: {
        stage: "writes",
        run: async (signal) =>
          void (await forEachLimited(topics, TOPICS_AT_ONCE, (topic) => restore.add(topic, signal))),
      },
    };
  },
};

/** @throws QuireError PRECONDITION_FAILED if a leader has changed since the capture */
async function saveHalfMessages(run: PartRun, topics: readonly CapturedTopic[]): Promise<CapturedPart> {
  const saved = new Map<string, SavedFile[]>();
  const all = topics.flatMap(({ description, partitions }) =>
    placesOf(description).map((place, at) => ({ place, capture: partitions[at]?.halfCapture })),
  );
  await forEachLimited(all, PARTITIONS_AT_ONCE, async ({ place, capture }) => {
    if (!capture) return;
    const files: SavedFile[] = [];
    for await (const page of run.calls.of(HalfBackupCalls).exportHalfMessages(place, capture)) {
      run.signal.throwIfAborted();
      files.push(await saveFile(run, halfKey, page));
    }
    saved.set(chainName(place.topicId, place.partition), files);
  });
  const withFiles = (topic: TopicBackup): TopicBackup => ({
    ...topic,
    partitions: topic.partitions.map((partition, at) => {
      const halfMessages = saved.get(chainName(topic.topicId, at));
      return halfMessages === undefined ? partition : { ...partition, halfMessages };
    }),
  });
  return { addTo: (manifest) => ({ ...manifest, topics: manifest.topics.map(withFiles) }) };
}

const messagesOf = (page: Buffer): { readonly transactionId: string }[] => JSON.parse(page.toString());

class HalfRestore {
  readonly #target: RestoreTarget;
  /** For attached partitions by `chainName`, the ids of the saved half messages that are not among their records. */
  readonly #undecided = new Map<string, Set<string>>();

  constructor(target: RestoreTarget) {
    this.#target = target;
  }

  /** Leaves out the messages that attached records contain, or their producers would commit them again. */
  async exclude({ source }: PlannedTopic, partition: number, committed: readonly string[]): Promise<void> {
    const chain = chainName(source.topicId, partition);
    let undecided = this.#undecided.get(chain);
    if (undecided === undefined) {
      undecided = new Set();
      for (const file of source.partitions[partition]?.halfMessages ?? []) {
        for (const { transactionId } of messagesOf(await this.#target.destination.content(halfKey(file), file)))
          undecided.add(transactionId);
      }
      this.#undecided.set(chain, undecided);
    }
    for (const id of committed) undecided.delete(id);
  }

  async add({ name: topic, source }: PlannedTopic, signal: AbortSignal): Promise<void> {
    const { quire, destination, point } = this.#target;
    const calls = (await quire.backupCalls()).of(HalfBackupCalls);
    const untilMs = point.laterBackup === undefined ? 0 : point.timeMs;
    for (const [partition, { halfMessages = [] }] of source.partitions.entries()) {
      const undecided = this.#undecided.get(chainName(source.topicId, partition));
      for (const [number, file] of halfMessages.entries()) {
        signal.throwIfAborted();
        const saved = await destination.content(halfKey(file), file);
        const page =
          undecided === undefined
            ? saved
            : Buffer.from(
                JSON.stringify(messagesOf(saved).filter(({ transactionId }) => undecided.has(transactionId))),
              );
        await calls.restoreHalfMessages({ topic, topicId: "", partition }, { page, number, untilMs });
      }
    }
  }
}
