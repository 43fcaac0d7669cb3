import { InvariantError } from "../../base/assert.ts";
import type { VerificationCycle, VerificationStatus } from "../../base/cluster/verification-status.ts";
import type { ReplicaSetId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import { pause } from "../../base/waiting.ts";
import type { ReplicaStore } from "../../core/storage/replica-store.ts";
import { PartVerifier, type PartVerifierOptions } from "./part-verifier.ts";
import { VerificationPace } from "./verification-pace.ts";
import {
  DATABASE,
  type DamagedPart,
  initialState,
  isOverdue,
  nextCycleMs,
  type Part,
  type Schedule,
  type VerificationState,
} from "./verification-state.ts";

export interface VerificationJobOptions extends PartVerifierOptions {
  readonly store: Pick<ReplicaStore, "verify" | "replicas" | "get" | "put">;
  readonly periodMs: number;
  readonly bytesPerSecond: number;
  readonly clock: Clock;
  readonly lane: Lane;
}

const STATE_KEY = "verification";
/** The place of a running cycle is saved at most this often. A restart repeats this much, and one segment. */
const SAVE_MS = 10_000;
/** The pauses between attempts to repair known damage. */
const RETRY_MS = { min: 5_000, max: 600_000 } as const;
/** These attempts take at most a tenth of the time, up to the longest pause, so that the cycle advances. */
const RETRY_SHARE_MAX = 0.1;
/** Further damaged files are logged, and wait for the next cycle. */
const DAMAGED_MAX = 1_000;
/** An idle job reads the wall clock at least this often, because that clock may jump. */
const IDLE_MS_MAX = 3_600_000;

/**
 * Runs the verification cycles of a broker, one part at a time, and retries the repairs that have failed.
 *
 * The parts are the database, and then the checkpoint and the segments of each log, by replica set. The next part and
 * the known damage are saved in the database.
 *
 * Known damage is retried between the parts, and after the cycle. A damaged header also hides the entries after it from
 * the other replicas, so one repair may have to wait for another.
 */
export class VerificationJob {
  readonly #options: VerificationJobOptions;
  readonly #schedule: Schedule;
  readonly #stopped = new AbortController();
  readonly #parts: PartVerifier;
  #state: VerificationState = initialState();
  #loading: Promise<void> | undefined;
  #isLoaded = false;
  #idle: AbortController | undefined;
  /** The logs that the running cycle has not finished, the next one last. */
  #remaining: ReplicaSetId[] | undefined;
  /** The last entry that the present log had when the cycle reached it. A busy log would otherwise never end. */
  #through: number | undefined;
  #savedMs = 0;
  #retry = { atMs: 0, pauseMs: RETRY_MS.min as number };

  constructor(options: VerificationJobOptions) {
    const { periodMs, bytesPerSecond, clock, lane } = options;
    const { signal } = this.#stopped;
    this.#options = options;
    this.#schedule = { periodMs, startedMs: clock.wallMs() };
    this.#parts = new PartVerifier(options, new VerificationPace({ bytesPerSecond, clock, lane, signal }), signal);
  }

  /** Undefined until the saved state is loaded. */
  get status(): VerificationStatus | undefined {
    if (!this.#isLoaded) return undefined;
    const state = this.#state;
    const nowMs = this.#options.clock.wallMs();
    const nextMs = nextCycleMs(state, this.#schedule, nowMs);
    return {
      running: state.running && { ...state.running, repairedFiles: state.repairedFiles },
      last: state.last,
      nextMs: Number.isFinite(nextMs) ? Math.round(nextMs) : 0,
      overdue: isOverdue(state, this.#schedule, nowMs),
      damagedFiles: this.damaged.length,
    };
  }

  /** The known damage, without that of replicas which have left this broker. */
  get damaged(): readonly DamagedPart[] {
    return this.#state.damaged.filter(({ log }) => log === undefined || this.#lastIndexOf(log) !== undefined);
  }

  /** Must be called when the broker's replicas are open. */
  start(): void {
    void this.#run().catch((error: unknown) => {
      if (error instanceof InvariantError || !this.#stopped.signal.aborted) throw error;
    });
  }

  stop(): void {
    this.#stopped.abort();
    this.#idle?.abort();
  }

  /**
   * Asks for a cycle, and returns its number. A running cycle ends first: it has read some data before the request, and
   * repeated requests must not keep it from ending.
   */
  async request(): Promise<number> {
    await this.#load();
    const state = this.#state;
    const number = ((state.running ?? state.last)?.number ?? 0) + 1;
    state.isRequested = true;
    this.#idle?.abort();
    await this.#save();
    return number;
  }

  async #run(): Promise<void> {
    const { clock } = this.#options;
    await this.#load();
    while (!this.#stopped.signal.aborted) {
      const state = this.#state;
      const retryInMs = state.damaged.length > 0 ? this.#retry.atMs - clock.monotonicMs() : Number.POSITIVE_INFINITY;
      const nowMs = clock.wallMs();
      const cycleInMs = nextCycleMs(state, this.#schedule, nowMs) - nowMs;
      if (retryInMs <= 0) await this.#retryRepairs();
      else if (state.running !== undefined) await this.#advance(state.running);
      else if (cycleInMs <= 0) await this.#begin();
      else {
        this.#idle = new AbortController();
        await pause(clock, Math.ceil(Math.min(retryInMs, cycleInMs, IDLE_MS_MAX)), this.#idle.signal);
      }
    }
  }

  async #begin(): Promise<void> {
    const { replicas, clock, lane, logger } = this.#options;
    const state = this.#state;
    let expectedBytes = 0;
    await lane.each([...replicas.all()], ({ log }) => {
      expectedBytes += log.bytes;
    });
    for (const { parking } of replicas.parked?.all() ?? []) expectedBytes += parking.logBytes;
    state.running = {
      number: (state.last?.number ?? 0) + 1,
      beganMs: Math.floor(clock.wallMs()),
      endedMs: 0,
      expectedBytes,
      readBytes: 0,
      repairedFiles: 0,
      skippedReplicas: 0,
    };
    state.next = DATABASE;
    state.isRequested = false;
    logger.info({ cycle: state.running.number, expectedBytes }, "the verification of all stored data begins");
    await this.#save();
  }

  /** Verifies the next part of the running cycle. */
  async #advance({ number }: VerificationCycle): Promise<void> {
    const { clock } = this.#options;
    const state = this.#state;
    const { log } = state.next;
    this.#remaining ??= (await this.#storedLogs()).filter((id) => log === undefined || id > log).sort((a, b) => b - a);
    this.#through ??= log === undefined ? 0 : (this.#lastIndexOf(log) ?? 0);
    const next = await this.#verify(state.next, (bytes) => this.#count("readBytes", bytes));
    if (next === "skipped") this.#count("skippedReplicas", 1);
    if (log !== undefined && next !== "skipped" && next <= this.#through) state.next = { log, from: next };
    else {
      this.#through = undefined;
      const following = this.#remaining.pop();
      if (following === undefined) return this.#end(number);
      state.next = { log: following, from: 0 };
    }
    if (clock.monotonicMs() - this.#savedMs >= SAVE_MS) await this.#save();
  }

  /** Returns undefined unless the replica is open or parked. */
  #lastIndexOf(id: ReplicaSetId): number | undefined {
    const { replicas } = this.#options;
    return replicas.get(id)?.log.lastIndex ?? replicas.parked?.get(id)?.parking.lastIndex;
  }

  /** Includes the logs that could not be opened, so that the cycle reports them as skipped. */
  async #storedLogs(): Promise<ReplicaSetId[]> {
    const { store, replicas } = this.#options;
    const records = await store.replicas().catch(() => [...replicas.all()]);
    return records.map(({ replicaSetId }) => replicaSetId);
  }

  #count(field: "readBytes" | "skippedReplicas", amount: number): void {
    const { running } = this.#state;
    if (running !== undefined) this.#state.running = { ...running, [field]: running[field] + amount };
  }

  async #end(cycle: number): Promise<void> {
    const { clock, logger } = this.#options;
    const state = this.#state;
    const { running, repairedFiles } = state;
    state.last = running && { ...running, repairedFiles, endedMs: Math.floor(clock.wallMs()) };
    state.running = undefined;
    state.repairedFiles = 0;
    this.#remaining = undefined;
    const found = { repairedFiles, damagedFiles: this.damaged.length, skippedReplicas: running?.skippedReplicas };
    logger.info({ cycle, readBytes: running?.readBytes, ...found }, "the verification of all stored data has ended");
    await this.#save();
  }

  async #retryRepairs(): Promise<void> {
    const { clock } = this.#options;
    const beganMs = clock.monotonicMs();
    const before = this.#state.damaged;
    for (const part of before) await this.#verify(part, () => undefined);
    const nowMs = clock.monotonicMs();
    const pauseMs = Math.min(2 * this.#retry.pauseMs, RETRY_MS.max);
    const ofShareMs = Math.min((nowMs - beganMs) / RETRY_SHARE_MAX, RETRY_MS.max);
    this.#retry = { atMs: nowMs + Math.max(pauseMs, ofShareMs), pauseMs };
    if (this.#state.damaged.length !== before.length) await this.#save();
  }

  /** Verifies a part, and replaces what was known about it. Returns the `from` of the log's next part. */
  async #verify(part: Part, onRead: (bytes: number) => void): Promise<number | "skipped"> {
    const { clock, logger } = this.#options;
    const verified = await this.#parts.verify(part, onRead);
    if (verified === "skipped") return verified;
    const { next, repairedFiles, damaged } = verified;
    const state = this.#state;
    const isCovered = ({ log, from }: Part): boolean => log === part.log && from >= part.from && from < next;
    const isKnown = state.damaged.some(({ file }) => file === damaged?.file);
    state.repairedFiles += repairedFiles;
    state.damaged = state.damaged.filter((known) => !isCovered(known) && known.file !== damaged?.file);
    if (damaged === undefined) return next;
    if (state.damaged.length < DAMAGED_MAX) state.damaged.push(damaged);
    if (isKnown) return next;
    const { log: replicaSetId, file, startOffset, endOffset, obstacle } = damaged;
    logger.error({ replicaSetId, file, startOffset, endOffset, obstacle }, "a file is damaged, and not repaired yet");
    if (state.damaged.length === 1) this.#retry = { atMs: clock.monotonicMs() + RETRY_MS.min, pauseMs: RETRY_MS.min };
    return next;
  }

  #load(): Promise<void> {
    const { store, logger } = this.#options;
    const load = async (): Promise<void> => {
      try {
        const saved = await store.get(STATE_KEY);
        if (saved !== undefined) this.#state = { ...this.#state, ...JSON.parse(saved.toString()) };
      } catch (error) {
        logger.warn({ error }, "the state of the verification cannot be read; it begins again");
      }
      this.#isLoaded = true;
    };
    this.#loading ??= load();
    return this.#loading;
  }

  /** Ignores a failure, which only makes a restart repeat some work. The store reports it. */
  async #save(): Promise<void> {
    const { store, clock, hasRoom } = this.#options;
    this.#savedMs = clock.monotonicMs();
    // On a full disk, a write of the database could fail, and the broker needs the database for its votes.
    if (this.#stopped.signal.aborted || !hasRoom()) return;
    await store.put(STATE_KEY, Buffer.from(JSON.stringify(this.#state))).catch(() => undefined);
  }
}
