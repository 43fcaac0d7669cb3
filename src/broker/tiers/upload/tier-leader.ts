import { sumOf } from "../../../base/algorithms/sum-of.js";
import { QuireError } from "../../../base/errors.js";
import type { TopicInfo } from "../../../cluster/view.js";
import { keyOf } from "../objects/object-names.js";
import { DamagedPart } from "../objects/pages.js";
import type { StoredPart } from "../state/stored-part.js";
import { type TierReport, tierLimits } from "../tiers-port.js";
import { collectOrphans } from "./collect-orphans.js";
import { checkForFork } from "./fork-check.js";
import { hasEntriesOf, isIntact } from "./repair.js";
import { RetriedTask } from "./retried-task.js";
import { Rounds } from "./rounds.js";
import { TermWriter } from "./term-writer.js";
import type { TieredPartition } from "./tier-services.js";
import { UploadLag } from "./upload-lag.js";

/** Without failures, orphans are collected this many times less often. Only a very late write leaves one then. */
const QUIET_FACTOR = 24;
/** A partition that uploads looks for the manifests of a copy this often. */
const FORK_CHECK_MS = 60_000;
const RECHECK_MS = { min: 1_000, max: 600_000 } as const;

/** The work on the store for one partition, during one term of its leader. */
export class TierLeader {
  /** The log index through which objects were read back. The leader keeps its segments until then, so that it can repair them. */
  checkedThrough = 0;
  readonly #writer: TermWriter;
  readonly #lag: UploadLag;
  readonly #rounds: Rounds;
  readonly #task: RetriedTask;
  readonly #partition: number;
  readonly #suspects = new Map<string, StoredPart>();
  #topic: TopicInfo;
  #expired = 0;
  #collectMs: number;
  #isCollecting = false;
  #forkCheckMs: number | undefined;
  #recheck = { atMs: 0, pauseMs: RECHECK_MS.min as number };

  constructor(tiered: TieredPartition, topic: TopicInfo, partition: number) {
    const { clock, settings, logger } = tiered.services;
    this.#writer = new TermWriter(tiered);
    this.#lag = new UploadLag(this.#writer);
    this.#rounds = new Rounds(this.#writer, this.#lag);
    this.#topic = topic;
    this.#partition = partition;
    this.#collectMs = clock.monotonicMs() + settings.collectAfterMs;
    this.#task = new RetriedTask(clock, ({ message: why }) =>
      logger.warn({ topic: topic.name, partition, why }, "uploads wait; the records stay on the disks"),
    );
  }

  get isLed(): boolean {
    return this.#writer.isLed;
  }

  get report(): TierReport {
    const { state, folder, services } = this.#writer;
    const { failure } = this.#task;
    const lags = this.#topic.settings.tiered === true && this.#lag.hasRecords;
    return {
      storedBytes: sumOf(state.parts, (part) => part.bytes),
      objects: sumOf(state.parts, (part) => part.objects),
      lagBytes: lags ? this.#lag.bytes : 0,
      lagMs: lags ? Math.round(this.#lag.ms) : 0,
      failure: failure && { message: failure.message, forMs: Math.round(services.clock.monotonicMs() - failure.sinceMs) },
      damaged: state.damaged.map(({ name, startOffset, endOffset }) => ({ key: keyOf(folder, name), startOffset, endOffset })),
    };
  }

  /** A reader has found damage. */
  suspect(part: StoredPart): void {
    const isKnown = this.#writer.state.damaged.some(({ name }) => name === part.name);
    if (!isKnown && this.#suspects.size < tierLimits.damagedObjects) this.#suspects.set(part.name, part);
  }

  /** @param expired the log index through which local retention would delete segments */
  tick(topic: TopicInfo, expired: number): void {
    this.#topic = topic;
    this.#expired = expired;
    const isDue = this.#lag.isDue(topic, expired) || this.#rounds.isUnfinished;
    void this.#task.run(async () => {
      if (this.#forkCheckMs === undefined || (isDue && this.#writer.services.clock.monotonicMs() >= this.#forkCheckMs)) await this.#checkForFork();
      await this.#check();
      if (isDue) await this.#runRound();
      await this.#beginCollection();
    });
  }

  async #checkForFork(): Promise<void> {
    await checkForFork(this.#writer);
    this.#forkCheckMs = this.#writer.services.clock.monotonicMs() + FORK_CHECK_MS;
  }

  async #runRound(): Promise<void> {
    const uploaded = (): Promise<void> => {
      this.#task.failure = undefined;
      return this.#check();
    };
    try {
      await this.#rounds.run(() => this.#topic, this.#partition, uploaded);
    } catch (thrown) {
      this.#collectSoon();
      throw thrown;
    }
  }

  /** Reads back the objects whose segments have expired, those that readers suspect, and those that may have been repaired. */
  async #check(): Promise<void> {
    const writer = this.#writer;
    const { state, replica, services, folder } = writer;
    for (const part of this.#suspects.values()) {
      if (!(await isIntact(writer, part))) await this.#markDamaged(part);
      this.#suspects.delete(part.name);
    }
    await this.#recheckDamaged();
    this.checkedThrough = Math.max(this.checkedThrough, replica.log.logStart.index);
    for (const end = Math.min(this.#expired, state.storedThrough()); this.checkedThrough < end && this.isLed; ) {
      const path = services.pages.pathTo(folder, state.parts, ({ last }) => last > this.checkedThrough);
      const part = (await path.catch((thrown: unknown) => (thrown instanceof DamagedPart ? [thrown.part] : Promise.reject(thrown)))).at(-1);
      if (part === undefined) return;
      const isDamaged = (part.level > 0 || hasEntriesOf(writer, part)) && !(await isIntact(writer, part));
      if (isDamaged && !(await this.#markDamaged(part))) return;
      this.checkedThrough = part.last;
    }
  }

  /** Returns false if the list is full of objects that can be repaired. Others make room for those. */
  async #markDamaged(part: StoredPart): Promise<boolean> {
    const { state, services, folder } = this.#writer;
    const others = state.damaged.filter(({ name }) => name !== part.name);
    if (others.length >= tierLimits.damagedObjects) {
      const lost = others.findIndex((other) => !hasEntriesOf(this.#writer, other));
      if (lost < 0) return false;
      others.splice(lost, 1);
    }
    services.logger.error(
      { topic: this.#topic.name, partition: this.#partition, key: keyOf(folder, part.name) },
      "an object in the store is missing or damaged",
    );
    await this.#writer.commit({ kind: "damaged", version: state.version, parts: [...others, part] });
    this.#recheck = { atMs: services.clock.monotonicMs() + RECHECK_MS.min, pauseMs: RECHECK_MS.min };
    return true;
  }

  async #recheckDamaged(): Promise<void> {
    const { state, services } = this.#writer;
    const { atMs, pauseMs } = this.#recheck;
    if (state.damaged.length === 0 || services.clock.monotonicMs() < atMs) return;
    const parts: StoredPart[] = [];
    for (const part of state.damaged) if (!(await isIntact(this.#writer, part))) parts.push(part);
    this.#recheck = { atMs: services.clock.monotonicMs() + pauseMs, pauseMs: Math.min(2 * pauseMs, RECHECK_MS.max) };
    if (parts.length < state.damaged.length) await this.#writer.commit({ kind: "damaged", version: state.version, parts });
  }

  async #beginCollection(): Promise<void> {
    const { clock, settings, logger } = this.#writer.services;
    if (this.#isCollecting || this.#rounds.isUnfinished || clock.monotonicMs() < this.#collectMs) return;
    await this.#checkForFork();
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
