import { cutFlowsText, prefixedTopic } from "../../base/queues/flow-link.ts";
import type { Range } from "../../base/records/copied-batch.ts";
import type { ProgressBound } from "./copy-finished-jobs.ts";
import { at, type MirrorContext } from "./mirror-context.ts";
import type { PartitionMirror } from "./partition-mirror.ts";

type Pages = (readonly [PartitionMirror, Buffer])[];

/** Copies the job details of one topic. A new process begins without cursors, and so copies them all once. */
export class DetailsMirror {
  /** The topics with parents or children of this topic's jobs, by their names in the source. */
  readonly linkedTopics = new Set<string>();
  readonly #context: MirrorContext;
  readonly #copy: { readonly topic: string; readonly topicId: string };
  /** One for each partition that has had details. */
  readonly #cursors = new Map<PartitionMirror, Buffer>();
  #groups: readonly string[] = [];
  /** The ends of the copies when the source was last asked. */
  #askedEnds = "";
  /** Pages of postponements. `covered` were read before the finished jobs of this round, and `ahead` afterwards. */
  #postponements = { covered: [] as Pages, ahead: [] as Pages };

  constructor(context: MirrorContext, copy: { readonly topic: string; readonly topicId: string }) {
    this.#context = context;
    this.#copy = copy;
  }

  /** Makes the next pass copy everything, because a group of the target is new or may keep more. */
  reset(): void {
    for (const partition of this.#cursors.keys()) this.#cursors.set(partition, Buffer.alloc(0));
    this.#postponements = { covered: [], ahead: [] };
  }

  /** Returns the progress that the next pass covers. A partition without `finished` has no details. */
  async begin(
    partitions: readonly PartitionMirror[],
    groups: readonly string[],
  ): Promise<Map<PartitionMirror, ProgressBound>> {
    // The pages of failed rounds would pile up.
    if (this.#postponements.covered.length > 0 || groups.some((group) => !this.#groups.includes(group))) this.reset();
    this.#groups = groups;
    // The ends come first, so that the answer below covers all flows before them.
    const bounds = new Map(
      partitions.map((partition): [PartitionMirror, ProgressBound] => [partition, { end: partition.writer.endOffset }]),
    );
    const ends = [...bounds.values()].map(({ end }) => end).join();
    // Without groups, only a new record can bring the first details.
    if (groups.length > 0 || ends !== this.#askedEnds)
      await this.#find(partitions.filter((each) => !this.#cursors.has(each) && each.writer.endOffset > 0));
    this.#askedEnds = ends;
    await this.pass(bounds).finally(() => {
      this.#postponements = { covered: this.#postponements.ahead, ahead: [] };
    });
    for (const [partition, { end }] of bounds) {
      if (!this.#cursors.has(partition)) continue;
      const finished = new Map<string, readonly Range[]>();
      for (const group of groups)
        finished.set(
          group,
          (await at("source", this.#context.source.finishedJobs({ ...partition.source, group }, 0))).finished,
        );
      bounds.set(partition, { end, finished });
    }
    return bounds;
  }

  /** Copies the changes since the last pass. Postponements wait for `finish`. */
  async pass(bounds?: ReadonlyMap<PartitionMirror, ProgressBound>): Promise<void> {
    const { source, target, choice, findings } = this.#context;
    const groups = this.#groups;
    for (const [partition, cursor] of this.#cursors) {
      const calls = await target.backupCalls();
      const copy = { ...this.#copy, partition: partition.source.partition };
      const pages =
        source.details?.export(partition.source, {
          groups,
          cursor,
          endOffset: bounds?.get(partition)?.end ?? partition.writer.endOffset,
        }) ?? [];
      for await (const page of pages) {
        for (const topic of page.linkedTopics) {
          this.linkedTopics.add(topic);
          if (!choice.hasTopic(topic)) findings.notice(partition.source.topic, cutFlowsText([topic]));
        }
        const rename = (topic: string): string => prefixedTopic(choice.prefix, topic);
        if (page.details.length > 0) await at("target", calls.importDetails(copy, page, groups, rename));
        if (page.postponements.length > 0) this.#postponements.ahead.push([partition, Buffer.from(page.postponements)]);
        this.#cursors.set(partition, page.cursor);
      }
    }
  }

  /**
   * Writes the postponements. The finished jobs from `begin` must be in the copy, or a job could take its key ahead of
   * an earlier one.
   */
  async finish(): Promise<void> {
    const { target } = this.#context;
    for (const [{ source }, details] of this.#postponements.covered) {
      const calls = await target.backupCalls();
      const copy = { ...this.#copy, partition: source.partition };
      await at("target", calls.importDetails(copy, { details, linkedTopics: [] }, this.#groups, String));
    }
    this.#postponements.covered = [];
  }

  async #find(partitions: readonly PartitionMirror[]): Promise<void> {
    const { source } = this.#context;
    if (source.details === undefined || partitions.length === 0) return;
    const found = await at("source", source.details.exist(partitions.map((partition) => partition.source)));
    for (const partition of partitions.filter((_, i) => found[i])) this.#cursors.set(partition, Buffer.alloc(0));
  }
}
