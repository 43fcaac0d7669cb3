import { Fifo } from "../../../../base/algorithms/fifo.js";
import { KIB, MIB } from "../../../../base/limits.js";
import type { Timer } from "../../../../base/ports.js";
import { EntryKind } from "../../../../base/records/entry-kind.js";
import { abortable } from "../../../../base/waiting.js";
import type { ServedPartition } from "../../../../core/broker/partition/served-partitions.js";
import { encodeSteps } from "../../../../core/broker/transactions/steps-codec.js";
import type { CoordinatorState } from "../../state/sessions/coordinator-state.js";
import type { Refusal, Step } from "../../state/sessions/steps.js";
import type { MqttRouting } from "../mqtt-routing.js";
import type { StepRounds } from "./step-rounds.js";

/** The approximate maximum size of an entry. */
const ENTRY_CHARS = 256 * KIB;
const BUSY_CHARS = 2 * MIB;
/**
 * A step that holds nothing up waits this long for others, because a round of replication costs more than many steps.
 */
const LINGER_MS = 50;
/**
 * After an entry with this many steps, a coordinator shares rounds for a while. A single message causes at most two
 * steps in an entry, so a quiet coordinator waits for no other.
 */
const SHARING_STEPS_MIN = 3;
/** It shares them for the time of this many commits, so its next lone message finds it quiet again. */
const SHARING_COMMITS = 8;
const SHARING_MS_MAX = 1_000;

type Applied = (refusal: Refusal | undefined) => void;

interface Waiting {
  readonly step: Step;
  readonly json: string;
  readonly applied: Applied | undefined;
}

export interface StepLog {
  readonly replica: ServedPartition["replica"];
  readonly state: CoordinatorState;
  /** Shared by the coordinators of a broker. */
  readonly rounds: StepRounds;
  /**
   * Gets the steps of an entry that is about to be proposed. All earlier steps are applied, and no later one is written
   * yet. Steps that it writes end this entry.
   */
  completing(steps: readonly Step[]): void;
  /** Ends the writer. Steps without an outcome get none. */
  readonly signal: AbortSignal;
  /** Must abort the signal. */
  failed(): void;
}

/**
 * Writes the steps of one term. Unlike `CombiningWriter`, it has one entry in flight and stops at the first failure, so
 * the log gets a prefix of its steps. A gap would lose matches, or reorder the messages of a client.
 */
export class StepWriter {
  readonly #routing: MqttRouting;
  readonly #log: StepLog;
  readonly #term: number;
  readonly #waiting = new Fifo<Waiting>();
  #chars = 0;
  #isUrgent = false;
  #isWriting = false;
  #isSealed = false;
  /** The calls of `whileUnchanged` that hold the next entry back. */
  #holds = 0;
  #lingering: Timer | undefined;
  #sharesRoundsUntilMs = Number.NEGATIVE_INFINITY;
  /** The time that the last commit took. */
  #commitMs = 0;

  constructor(routing: MqttRouting, log: StepLog) {
    this.#routing = routing;
    this.#log = log;
    this.#term = log.replica.term;
  }

  get isLed(): boolean {
    return this.#log.replica.serving && this.#log.replica.term === this.#term;
  }

  get isBusy(): boolean {
    return this.#chars > BUSY_CHARS;
  }

  /** `applied` is called after the whole entry of the step, and before the next entry. */
  write(step: Step, applied?: Applied, { mayLinger = false } = {}): void {
    if (this.#log.signal.aborted || this.#isSealed) return;
    const json = JSON.stringify(step);
    this.#waiting.push({ step, json, applied });
    this.#chars += json.length;
    if (mayLinger) this.#lingering ??= this.#routing.clock.after(LINGER_MS, () => this.#hurry());
    else this.#hurry();
  }

  /** @throws QuireError the reason of the signal; the step may be committed then */
  commit(step: Step): Promise<Refusal | undefined> {
    return abortable(new Promise((resolve) => this.write(step, resolve)), this.#log.signal);
  }

  /** Like `commit`, and then ends the writer. No step that was decided without this one follows it. */
  commitLast(step: Step): Promise<Refusal | undefined> {
    const outcome = this.commit(step);
    this.#isSealed = true;
    return outcome.finally(this.#log.failed);
  }

  /**
   * Calls `read` when the steps so far are applied, and holds back further entries until it has ended.
   *
   * @throws QuireError the reason of the signal. A successor may have changed the state during the read then
   */
  async whileUnchanged<Result>(read: () => Promise<Result>): Promise<Result> {
    const { signal, failed } = this.#log;
    await abortable(new Promise((resolve) => this.write({ kind: "confirm" }, () => resolve(++this.#holds))), signal);
    try {
      const result = await read();
      if (!this.isLed) failed();
      signal.throwIfAborted();
      return result;
    } finally {
      this.#holds -= 1;
      if (this.#isUrgent) this.#hurry();
    }
  }

  #hurry(): void {
    this.#isUrgent = true;
    if (this.#isWriting || this.#holds > 0) return;
    this.#isWriting = true;
    const { clock } = this.#routing;
    if (clock.monotonicMs() < this.#sharesRoundsUntilMs)
      this.#log.rounds.join({ commitMs: this.#commitMs, propose: (done) => this.#propose(done) });
    else clock.soon(() => this.#propose());
  }

  #take(chars: number): Waiting[] {
    const entry: Waiting[] = [];
    const rest = this.#chars - chars;
    while (this.#waiting.size > 0 && this.#chars > rest) {
      const next = this.#waiting.shift() as Waiting;
      entry.push(next);
      this.#chars -= next.json.length;
    }
    return entry;
  }

  #propose(leaveRound?: () => void): void {
    const { replica, state, signal, failed } = this.#log;
    this.#lingering?.cancel();
    this.#lingering = undefined;
    if (!signal.aborted && !this.isLed) failed();
    if (signal.aborted) return leaveRound?.();
    const { earliestMs, latestMs } = this.#routing.time.now();
    const entry = this.#take(ENTRY_CHARS);
    if (this.#waiting.size === 0 && !this.#isSealed) {
      this.#log.completing(entry.map(({ step }) => step));
      entry.push(...this.#take(Number.POSITIVE_INFINITY));
    }
    this.#isUrgent = this.#waiting.size > 0;
    const time = JSON.stringify({ kind: "time", earliestMs, latestMs } satisfies Step);
    const body = encodeSteps([time, ...entry.map(({ json }) => json)]);
    const { clock } = this.#routing;
    const proposedMs = clock.monotonicMs();
    replica.propose({ kind: EntryKind.mqttSteps, body }, (outcome) => {
      const nowMs = clock.monotonicMs();
      this.#commitMs = nowMs - proposedMs;
      if (entry.length >= SHARING_STEPS_MIN)
        this.#sharesRoundsUntilMs = nowMs + Math.min(SHARING_COMMITS * this.#commitMs, SHARING_MS_MAX);
      leaveRound?.();
      if (signal.aborted) return;
      if (outcome instanceof Error || !this.isLed) return failed();
      entry.forEach(({ applied }, at) => void applied?.(state.results[at + 1]));
      this.#isWriting = false;
      if (this.#isUrgent) this.#hurry();
    });
  }
}
