import type { Clock, Timer } from "../ports.ts";

export interface RoundsOptions<Member> {
  /** Lets a member begin its work. The member calls `enter` if the round should wait for that work. */
  readonly run: (member: Member) => void;
  /** After this time a round holds nobody back, so a stalled member cannot stop the others. */
  readonly msMax: number;
  /** Whether a round ends with its first finished work. By default it ends with its last. */
  readonly endsWithFirst?: boolean;
  /** Further members follow in the next turn of the event loop. */
  readonly membersMax?: number;
  /** A round holds members back only once its work has this weight. */
  readonly weightMin?: number;
  /** Whether the next round begins within the call that ends the last one, and not at the end of that turn. */
  readonly beginsAtOnce?: boolean;
}

interface Work {
  readonly weight: number;
  readonly usualMs: number;
}

/**
 * Lets members begin their work at the same moment. Their writes then share the syncs and the messages between brokers,
 * which cost more than the writes themselves. Members that come during a round wait for the next.
 */
export class Rounds<Member> {
  readonly #clock: Pick<Clock, "soon" | "after" | "monotonicMs">;
  readonly #options: RoundsOptions<Member>;
  readonly #next = new Set<Member>();
  readonly #running = new Set<Work>();
  #weight = 0;
  /** Undefined while the round holds nobody back. */
  #busySinceMs: number | undefined;
  /** The time after `#busySinceMs` at which the next round begins at the latest. */
  #limitMs: number;
  #deadline: Timer | undefined;
  #isScheduled = false;

  constructor(clock: Pick<Clock, "soon" | "after" | "monotonicMs">, options: RoundsOptions<Member>) {
    this.#clock = clock;
    this.#options = options;
    this.#limitMs = options.msMax;
  }

  get isIdle(): boolean {
    return this.#running.size + this.#next.size === 0;
  }

  /** Whether a member that joins now would wait for running work. */
  get isBusy(): boolean {
    return this.#leftMs > 0;
  }

  has(member: Member): boolean {
    return this.#next.has(member);
  }

  /**
   * Adds a member to the next round.
   *
   * @param patienceMs shortens the running round. The member does not wait for work that usually takes longer
   */
  join(member: Member, patienceMs = this.#options.msMax): void {
    this.#next.add(member);
    if (patienceMs < this.#limitMs) {
      this.#limitMs = patienceMs;
      this.#cancelDeadline();
    }
    this.#plan();
  }

  /** Adds work to the running round. Returns the function that reports its end. */
  enter({ weight = 1, usualMs = 0 }: Partial<Work> = {}): () => void {
    if (this.#busySinceMs !== undefined && this.#next.size === 0 && !this.isBusy) this.#end();
    const work = { weight, usualMs };
    this.#running.add(work);
    this.#weight += weight;
    if (this.#weight >= (this.#options.weightMin ?? 0)) this.#busySinceMs ??= this.#clock.monotonicMs();
    return () => {
      if (!this.#running.delete(work)) return;
      this.#weight -= weight;
      if (this.#options.endsWithFirst || this.#running.size === 0) this.#end();
      this.#plan();
    };
  }

  get #leftMs(): number {
    return this.#busySinceMs === undefined ? 0 : this.#busySinceMs + this.#limitMs - this.#clock.monotonicMs();
  }

  #plan(): void {
    if (this.#isScheduled || this.#next.size === 0) return;
    if (!this.#hasQuickWork()) return this.#schedule();
    if (this.#deadline !== undefined) return;
    const leftMs = this.#leftMs;
    if (leftMs > 0) this.#deadline = this.#clock.after(Math.ceil(leftMs), () => this.#schedule());
    else this.#schedule();
  }

  #hasQuickWork(): boolean {
    for (const { usualMs } of this.#running) if (usualMs <= this.#limitMs) return true;
    return false;
  }

  #schedule(): void {
    this.#cancelDeadline();
    this.#isScheduled = true;
    if (this.#options.beginsAtOnce) this.#begin();
    else this.#clock.soon(this.#begin);
  }

  readonly #begin = (): void => {
    const { run, msMax, membersMax } = this.#options;
    const members: Member[] = [];
    for (const member of this.#next) {
      this.#next.delete(member);
      if (members.push(member) === membersMax) break;
    }
    const isFull = this.#next.size > 0;
    this.#end();
    this.#limitMs = msMax;
    for (const member of members) run(member);
    if (isFull) this.#end();
    this.#isScheduled = false;
    this.#plan();
  };

  #end(): void {
    this.#running.clear();
    this.#weight = 0;
    this.#busySinceMs = undefined;
  }

  #cancelDeadline(): void {
    this.#deadline?.cancel();
    this.#deadline = undefined;
  }
}
