import type { BackupCalls, BackupPartition, CapturedPartition } from "../../client/backup/backup-calls.ts";
import { forEachLimited } from "./for-each-limited.ts";
import { chainName, type DetailsFile, detailsKey } from "./manifest.ts";
import type { CopyRun } from "./partition-copy.ts";
import { saveFile } from "./save-file.ts";

const PARTITIONS_AT_ONCE = 32;

/**
 * Saves the job details of partitions. Each pass adds only the changes, so the one during the pause of commits is
 * short.
 */
export class DetailsCapture {
  /** Whether any saved job has a parent or a child. */
  hasFlows = false;
  /** Whether a broker may have forgotten jobs of flows that the last pass needed. */
  mayLackEnds = false;
  readonly #run: CopyRun & { readonly calls: BackupCalls };
  readonly #saved = new Map<string, { cursor: Buffer; readonly files: DetailsFile[]; earlier: number }>();

  constructor(run: CopyRun & { readonly calls: BackupCalls }) {
    this.#run = run;
  }

  /** Leaves out the postponements of the last pass, which may be ahead of the finished jobs. */
  filesOf(chain: string): readonly DetailsFile[] {
    const { files = [], earlier = 0 } = this.#saved.get(chain) ?? {};
    return files.filter(({ hasPostponements }, at) => at < earlier || !hasPostponements);
  }

  /** Covers at least the jobs that were finished before the call. `seen` is a recent state of each place. */
  async pass(places: readonly BackupPartition[], seen: readonly CapturedPartition[]): Promise<void> {
    const run = this.#run;
    this.mayLackEnds = false;
    const wanted = places.filter(
      ({ topicId, partition }, at) =>
        seen[at]?.hasJobDetails === true || this.#saved.has(chainName(topicId, partition)),
    );
    if (wanted.length === 0) return;
    const [{ partitions }, queues] = await Promise.all([run.calls.capture(wanted), run.calls.queues()]);
    await forEachLimited(wanted.entries(), PARTITIONS_AT_ONCE, async ([at, place]) => {
      const chain = chainName(place.topicId, place.partition);
      const saved = this.#saved.getOrInsertComputed(chain, () => ({
        cursor: Buffer.alloc(0),
        files: [] as DetailsFile[],
        earlier: 0,
      }));
      saved.earlier = saved.files.length;
      const groups = queues.filter(({ topic }) => topic === place.topic).map(({ group }) => group);
      const request = { groups, cursor: saved.cursor, endOffset: partitions[at]?.endOffset ?? 0 };
      for await (const { details, postponements, cursor, linkedTopics, mayLackEnds } of run.calls.exportDetails(
        place,
        request,
      )) {
        run.signal.throwIfAborted();
        if (details.length > 0) saved.files.push({ ...(await saveFile(run, detailsKey, details)), linkedTopics });
        if (postponements.length > 0)
          saved.files.push({
            ...(await saveFile(run, detailsKey, postponements)),
            linkedTopics: [],
            hasPostponements: true,
          });
        saved.cursor = cursor;
        this.mayLackEnds ||= mayLackEnds;
        this.hasFlows ||= linkedTopics.length > 0;
      }
    });
  }
}
