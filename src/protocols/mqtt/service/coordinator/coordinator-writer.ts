import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { KIB, MIB } from "../../../../base/limits.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import type { Clock } from "../../../../base/ports.ts";
import { EntryKind } from "../../../../base/records/entry-kind.ts";
import { Rounds } from "../../../../base/scheduler/rounds.ts";
import { abortable } from "../../../../base/waiting.ts";
import { encodeSteps } from "../../../../core/broker/formats/steps-codec.ts";
import { StepWriter } from "../../../../core/broker/partition/step-writer.ts";
import type { Leadership } from "../../../../core/replica/replica-ports.ts";
import type { CoordinatorState } from "../../state/sessions/coordinator-state.ts";
import type { Refusal, Step } from "../../state/sessions/steps.ts";
import type { MqttRouting } from "../mqtt-routing.ts";

const ENTRY_CHARS = 256 * KIB;
const BUSY_CHARS = 2 * MIB;
/** The wait of a step that holds nothing up. */
const LINGER_MS = 50;
/**
 * After an entry with this many steps, a coordinator shares rounds for a while. A single message causes at most two
 * steps in an entry, so a quiet coordinator waits for no other.
 */
const SHARING_STEPS_MIN = 3;
/** It shares them for the time of this many commits, so its next lone message finds it quiet again. */
const SHARING_COMMITS = 8;
const SHARING_MS_MAX = 1_000;
/** No round lasts longer. It outlasts a commit on an overloaded broker. */
const ROUND_MS_MAX = 100;
/**
 * A round holds a coordinator back for at most this many of its own commits. A healthy coordinator must not run at the
 * pace of one with a slow disk or follower.
 */
const ROUND_COMMITS_MAX = 2;

/** The rounds in which the busy coordinators of a broker propose. */
export type StepRounds = Rounds<() => void>;

export const newStepRounds = (clock: Clock): StepRounds =>
  new Rounds(clock, { run: (propose) => propose(), msMax: ROUND_MS_MAX });

type Applied = (refusal: Refusal | undefined) => void;

interface Encoded {
  readonly step: Step;
  readonly json: string;
}

export interface StepLog {
  readonly leadership: Pick<Leadership, "isLed" | "propose">;
  readonly state: CoordinatorState;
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
 * Writes the steps of a coordinator. It has one entry in flight and stops at the first failure, so the log gets a
 * prefix of its steps. A gap would lose matches, or reorder the messages of a client.
 */
export class CoordinatorWriter {
  readonly #routing: MqttRouting;
  readonly #log: StepLog;
  readonly #writer: StepWriter<Encoded, Refusal | undefined>;
  /** The size of the steps that are not proposed yet. */
  #chars = 0;
  #isSealed = false;
  #sharesRoundsUntilMs = Number.NEGATIVE_INFINITY;
  #proposedMs = 0;
  /** The time that the last commit took. */
  #commitMs = 0;
  #isInRound = false;
  #leaveRound: (() => void) | undefined;

  constructor(routing: MqttRouting, log: StepLog) {
    this.#routing = routing;
    this.#log = log;
    this.#writer = new StepWriter(log.leadership, routing.clock, {
      kind: EntryKind.mqttSteps,
      encode: (entry) => this.#encode(entry),
      results: (entry) => this.#applied(entry),
      sizeOf: ({ json }) => json.length,
      entrySize: ENTRY_CHARS,
      isOneAtATime: true,
      schedule: (propose) => this.#schedule(propose),
      completing: (entry) => (this.#isSealed ? undefined : log.completing(entry.map(({ step }) => step))),
    });
    onAbort(log.signal, () => {
      this.#leaveRound?.();
      this.#writer.close(log.signal.reason);
    });
  }

  get isBusy(): boolean {
    return this.#chars > BUSY_CHARS;
  }

  /**
   * Adds a step to the next entry. `applied` is called after the whole entry of the step, and before the next entry.
   */
  write(step: Step, applied?: Applied, { mayLinger = false } = {}): void {
    if (this.#log.signal.aborted || this.#isSealed) return;
    const encoded = { step, json: JSON.stringify(step) };
    const done = (outcome: Refusal | undefined | Error): void => {
      if (outcome instanceof Error) this.#log.failed();
      else if (!this.#log.signal.aborted) applied?.(outcome);
    };
    this.#chars += encoded.json.length;
    if (mayLinger) this.#writer.linger(encoded, LINGER_MS, done);
    else this.#writer.add(encoded, done);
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
    const { signal, leadership, failed } = this.#log;
    const release = await abortable(
      new Promise<() => void>((resolve) => this.write({ kind: "confirm" }, () => resolve(this.#writer.hold()))),
      signal,
    );
    try {
      const result = await read();
      if (!leadership.isLed) failed();
      signal.throwIfAborted();
      return result;
    } finally {
      release();
    }
  }

  #schedule(propose: () => void): void {
    const { clock } = this.#routing;
    if (clock.monotonicMs() >= this.#sharesRoundsUntilMs) return clock.soon(propose);
    const proposeInRound = (): void => {
      this.#isInRound = true;
      propose();
      this.#isInRound = false;
    };
    this.#log.rounds.join(proposeInRound, ROUND_COMMITS_MAX * this.#commitMs);
  }

  #encode(entry: readonly Encoded[]): Buffer {
    const { earliestMs, latestMs } = this.#routing.time.now();
    const time = JSON.stringify({ kind: "time", earliestMs, latestMs } satisfies Step);
    this.#chars -= sumOf(entry, ({ json }) => json.length);
    this.#proposedMs = this.#routing.clock.monotonicMs();
    if (this.#isInRound) this.#leaveRound = this.#log.rounds.enter({ usualMs: this.#commitMs });
    return encodeSteps([time, ...entry.map(({ json }) => json)]);
  }

  #applied(entry: readonly Encoded[]): readonly (Refusal | undefined)[] {
    const nowMs = this.#routing.clock.monotonicMs();
    this.#commitMs = nowMs - this.#proposedMs;
    if (entry.length >= SHARING_STEPS_MIN)
      this.#sharesRoundsUntilMs = nowMs + Math.min(SHARING_COMMITS * this.#commitMs, SHARING_MS_MAX);
    this.#leaveRound?.();
    if (!this.#log.leadership.isLed) this.#log.failed();
    // The first result belongs to the time.
    return this.#log.state.results.slice(1);
  }
}
