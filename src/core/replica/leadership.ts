import { setMaxListeners } from "node:events";
import { QuireError } from "../../base/errors.ts";
import type { Term } from "../../base/ids.ts";
import type { Replica } from "./replica-ports.ts";

/** What a feature keeps in memory while this broker leads: requests in progress, proposals and timers. */
export interface LeaderState {
  /** Called once, at the end of the leadership. Outcomes of proposals may still arrive afterwards. */
  close?(): void;
  /**
   * Returns the cluster time before which the partition may be parked without harm to this state, or Infinity. A state
   * without this method keeps its partition open.
   */
  idleUntilMs?(): number;
}

export type LeaderStateClass<State> = abstract new (...parameters: never[]) => State;

type Leader = Pick<Replica, "role" | "term" | "failure" | "propose">;

/**
 * One term in which this broker leads a replica set. `Replica.leadership` returns it. Features keep their state of the
 * term here and never compare terms, so none of them carries a decision into a later term. Another leader may have
 * changed the log in between.
 */
export class Leadership {
  readonly term: Term;
  readonly #replica: Leader;
  readonly #hasBegun: boolean;
  #states: Map<LeaderStateClass<object>, LeaderState> | undefined;
  #ending: AbortController | undefined;
  #isClosed: boolean;
  #why: QuireError | undefined;

  /** Is closed from the start if the replica does not lead. */
  constructor(replica: Leader) {
    this.term = replica.term;
    this.#replica = replica;
    this.#hasBegun = replica.role === "leader";
    this.#isClosed = !this.#hasBegun;
  }

  /** False once the term has ended. Code that has waited must check this. */
  get isLed(): boolean {
    return !this.#isClosed && this.isPresent && this.#replica.failure === undefined;
  }

  /** Whether the replica has had no election since. A closed leadership is not replaced until then. */
  get isPresent(): boolean {
    return this.#hasBegun && this.#replica.term === this.term && this.#replica.role === "leader";
  }

  /** Aborted at the end, with a `QuireError` as its reason. */
  get signal(): AbortSignal {
    if (this.#ending === undefined) {
      this.#ending = new AbortController();
      setMaxListeners(0, this.#ending.signal);
      if (this.#isClosed) this.#ending.abort(this.#reason);
    }
    return this.#ending.signal;
  }

  /** Returns the state of a feature, and starts it at its first use. After the end, it is closed at once. */
  state<State extends object>(key: LeaderStateClass<State>, start: () => State): State {
    const known = this.find(key);
    if (known !== undefined) return known;
    const state: State & LeaderState = start();
    if (this.isLed) this.#states = (this.#states ?? new Map()).set(key, state);
    else state.close?.();
    return state;
  }

  /** Like `state`, but returns undefined if the state has not started. */
  find<State extends object>(key: LeaderStateClass<State>): State | undefined {
    return this.#states?.get(key) as State | undefined;
  }

  /** Returns the earliest `LeaderState.idleUntilMs`; 0 if some state needs the partition now. */
  idleUntilMs(): number {
    let untilMs = Number.POSITIVE_INFINITY;
    for (const state of this.#states?.values() ?? []) untilMs = Math.min(untilMs, state.idleUntilMs?.() ?? 0);
    return untilMs;
  }

  /** Closes one state before the term ends. The next use starts another. */
  discard(key: LeaderStateClass<object>): void {
    const state = this.#states?.get(key);
    this.#states?.delete(key);
    state?.close?.();
  }

  /**
   * Like `Replica.propose`, but the entry is never written in a later term. After `close` it is still written in this
   * one, so that a stopping broker commits the batches that it has admitted.
   */
  readonly propose: Replica["propose"] = (proposal, done, options) => {
    // A replica that does not lead refuses the entry itself, and names the leader.
    if (this.isPresent || this.#replica.role !== "leader") this.#replica.propose(proposal, done, options);
    else done(this.#reason);
  };

  /** Closes all states, and aborts the signal. The replica calls this when it no longer leads. Idempotent. */
  close(why?: QuireError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#why = why;
    const states = this.#states?.values() ?? [];
    this.#states = undefined;
    for (const state of states) state.close?.();
    this.#ending?.abort(this.#reason);
  }

  get #reason(): QuireError {
    const message = "the partition has had an election while a change was waiting; try again in a moment";
    return this.#why ?? new QuireError("NOT_READY", message, { retryAfterMs: 20 });
  }
}
