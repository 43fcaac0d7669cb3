import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { QuireError } from "../../../../base/errors.ts";
import { StoreFailures } from "../../../../base/store-failures.ts";
import type { TopicInfo } from "../../../cluster/view.ts";
import { keyOf } from "../objects/object-names.ts";
import type { TierReport } from "../tiers-port.ts";
import { collectOrphans } from "./collect-orphans.ts";
import { ForkCheck } from "./fork-check.ts";
import { ObjectChecks } from "./object-checks.ts";
import { RetriedTask } from "./retried-task.ts";
import { TermWriter } from "./term-writer.ts";
import type { TieredPartition } from "./tier-services.ts";
import { UploadLag } from "./upload-lag.ts";
import { Uploads } from "./uploads.ts";

/** Without failures, orphans are collected this many times less often. Only a very late write leaves one then. */
const QUIET_FACTOR = 24;
/** A partition that uploads looks for the manifests of a copy this often. */
const FORK_CHECK_MS = 60_000;

/**
 * The work on the store for one partition, during one term of its leader. Uploads, checks and deletions do not wait for
 * each other.
 */
export class TierLeader {
  readonly checks: ObjectChecks;
  readonly #writer: TermWriter;
  readonly #lag: UploadLag;
  readonly #uploads: Uploads;
  readonly #forkCheck: ForkCheck;
  readonly #tasks: Readonly<Record<"upload" | "check" | "delete", RetriedTask>>;
  readonly #partition: number;
  #topic: TopicInfo;
  #collectMs: number;
  #isCollecting = false;
  #forkCheckMs: number | undefined;

  constructor(tiered: TieredPartition, topic: TopicInfo, partition: number) {
    const { clock, settings, logger } = tiered.services;
    this.#writer = new TermWriter(tiered);
    this.#lag = new UploadLag(this.#writer);
    this.#uploads = new Uploads(this.#writer, this.#lag, () => this.#collectSoon());
    this.#forkCheck = new ForkCheck(this.#writer);
    this.#topic = topic;
    this.#partition = partition;
    this.#collectMs = clock.monotonicMs() + settings.collectAfterMs;
    const named = logger.child({ topic: topic.name, partition });
    const task = (warning: string) => new RetriedTask(clock, ({ message: why }) => named.warn({ why }, warning));
    this.checks = new ObjectChecks(this.#writer, named);
    this.#tasks = {
      upload: task("uploads wait; the records stay on the disks"),
      check: task("could not read an object back; its records stay on this disk"),
      delete: task("could not delete an unused object; trying again"),
    };
  }

  get report(): TierReport {
    const { state, folder, services } = this.#writer;
    const failure = this.#tasks.upload.failure ?? this.#tasks.check.failure ?? this.#tasks.delete.failure;
    const lags = this.#topic.settings.tiered === true && this.#lag.hasRecords;
    return {
      storedBytes: sumOf(state.parts, (part) => part.bytes),
      objects: sumOf(state.parts, (part) => part.objects),
      lagBytes: lags ? this.#lag.bytes : 0,
      lagMs: lags ? Math.round(this.#lag.ms) : 0,
      failure: failure && {
        message: failure.message,
        forMs: Math.round(services.clock.monotonicMs() - failure.sinceMs),
      },
      damaged: state.damaged.map(({ name, startOffset, endOffset }) => ({
        key: keyOf(folder, name),
        startOffset,
        endOffset,
      })),
    };
  }

  /** @param expired the log index through which local retention would delete segments */
  tick(topic: TopicInfo, expired: number): void {
    this.#topic = topic;
    const isDue = this.#lag.isDue(topic, expired) || this.#uploads.isUnfinished;
    void this.#tasks.upload.run(() => this.#upload(isDue)).then(() => this.#deleteGarbage());
    // In a store that is not this cluster's, all objects would seem damaged.
    if (this.#forkCheckMs !== undefined) void this.#tasks.check.run(() => this.checks.run(expired));
  }

  async #upload(isDue: boolean): Promise<void> {
    if (this.#forkCheckMs === undefined || (isDue && this.#writer.services.clock.monotonicMs() >= this.#forkCheckMs))
      await this.#checkForFork();
    const uploaded = (): void => {
      this.#tasks.upload.failure = undefined;
    };
    const failures = new StoreFailures();
    if (isDue)
      await failures.attempt(() =>
        this.#mayLeaveOrphans(this.#uploads.run(() => this.#topic, this.#partition, uploaded)),
      );
    // Orphans may be the reason why the store is full.
    await failures.attempt(() => this.#beginCollection());
    failures.throwFirst();
  }

  async #deleteGarbage(): Promise<void> {
    const { garbage } = this.#uploads;
    if (garbage.isDue) await this.#tasks.delete.run(() => this.#mayLeaveOrphans(garbage.deleteReleased(this.#writer)));
    else this.#tasks.delete.failure = undefined;
  }

  async #checkForFork(): Promise<boolean> {
    const isComplete = await this.#forkCheck.run();
    this.#forkCheckMs = this.#writer.services.clock.monotonicMs() + FORK_CHECK_MS;
    return isComplete;
  }

  async #mayLeaveOrphans(work: Promise<void>): Promise<void> {
    try {
      await work;
    } catch (thrown) {
      this.#collectSoon();
      throw thrown;
    }
  }

  async #beginCollection(): Promise<void> {
    const { clock, settings, logger } = this.#writer.services;
    if (this.#isCollecting || !this.#uploads.isPublished || clock.monotonicMs() < this.#collectMs) return;
    this.#collectMs = clock.monotonicMs() + settings.collectAfterMs;
    if (!(await this.#checkForFork())) return;
    const before = await this.#writer.nextId();
    const at = { topic: this.#topic.name, partition: this.#partition };
    this.#isCollecting = true;
    this.#collectMs = clock.monotonicMs() + QUIET_FACTOR * settings.collectAfterMs;
    const failed = (thrown: unknown): number => {
      if (!(thrown instanceof QuireError)) throw thrown;
      logger.debug({ ...at, why: thrown.message }, "could not collect unused objects; trying again later");
      this.#collectSoon();
      return 0;
    };
    void collectOrphans(this.#writer, before)
      .catch(failed)
      .then((objects) => {
        this.#isCollecting = false;
        if (objects > 0) logger.info({ ...at, objects }, "deleted unused objects");
      });
  }

  #collectSoon(): void {
    const { clock, settings } = this.#writer.services;
    this.#collectMs = Math.min(this.#collectMs, clock.monotonicMs() + settings.collectAfterMs);
  }
}
