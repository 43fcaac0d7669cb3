import type { QuireError } from "../../../../base/errors.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { relayedWorkLimits } from "../../../../base/limits.ts";
import type { NumberedSettlement, WorkChannel, WorkChannelEvents, WorkReport } from "./work-channel.ts";

export interface WorkLinkParts {
  readonly nodeId: NodeId;
  readonly leaseMs: number;
  /** Places the link among those that have sent no job yet. Negative. */
  readonly servedMs: number;
  readonly open: (events: WorkChannelEvents) => WorkChannel;
  readonly receive: (link: WorkLink, report: WorkReport) => void;
  readonly ended: (link: WorkLink, error: QuireError) => void;
  readonly monotonicMs: () => number;
}

/** A ping is the monotonic time in microseconds, so that two in one millisecond differ. */
const PINGS_PER_MS = 1_000;
/**
 * A slow leader yields to the others for this many times its delay, so that the worker waits for it about a fifth of
 * the time.
 */
const REST_FACTOR = 4;
/** Credit is not deferred when the leader has less than this share of it, so a small window is always used in full. */
const CREDIT_SHARE_MIN = 0.75;

/**
 * One channel of a worker to a leader, with the credit that this leader has. It is not opened again after it has ended.
 */
export class WorkLink {
  readonly nodeId: NodeId;
  /** The highest priority that waits for credit at the leader, or -1. */
  waitingPriority = -1;
  /** Whether jobs waited at the leader when the room was last divided. */
  wasWaiting = false;
  /** The time at which the last jobs have arrived. */
  servedMs: number;
  /** The number of the worker's ticks since the link was opened, and since a ping has had no message after it. */
  ticks = 0;
  silentTicks = 0;
  readonly #leaseMs: number;
  readonly #channel: WorkChannel;
  #settlements: NumberedSettlement[] = [];
  #received = 0;
  #creditTotal = 0;
  #sentCreditTotal = 0;
  /** A credit total that was lowered. The leader may use it until it answers `ping`. */
  #recall: { readonly creditTotal: number; readonly ping: number } | undefined;
  #ping = 0;
  #pong = 0;
  #pongs = 0;
  #messagesOfBroker = 0;
  #isPingDue = true;
  /** The time since which the leader owes jobs or the answer to a recall. */
  #askedMs: number | undefined;
  #patienceMs: number = relayedWorkLimits.patienceMsMin;
  #restUntilMs = 0;

  constructor({ nodeId, leaseMs, servedMs, open, receive, ended, monotonicMs }: WorkLinkParts) {
    this.nodeId = nodeId;
    this.servedMs = servedMs;
    this.#leaseMs = leaseMs;
    this.#channel = open({
      receive: (report) => {
        this.#note(report, monotonicMs());
        receive(this, report);
      },
      ended: (error) => ended(this, error),
    });
  }

  /** Whether `waitingPriority` is known. A leader answers the first ping before it has looked for jobs. */
  get hasReported(): boolean {
    return this.#pongs >= 2;
  }

  /** Whether the leader owes no answer. */
  get isAnswered(): boolean {
    return this.hasReported && this.#pong >= this.#ping;
  }

  /** The number of further jobs that the leader should send. */
  get credit(): number {
    return Math.max(0, this.#creditTotal - this.#received);
  }

  set credit(jobs: number) {
    this.#creditTotal = this.#received + jobs;
  }

  /** The number of jobs that may still arrive. Higher than `credit` until the leader has answered a recall. */
  get claimed(): number {
    return Math.max(
      0,
      Math.max(this.#creditTotal, this.#sentCreditTotal, this.#recall?.creditTotal ?? 0) - this.#received,
    );
  }

  /** The time from which the leader no longer keeps room from the others. Infinity while it owes nothing. */
  get overdueMs(): number {
    return (
      (this.#askedMs ?? Number.POSITIVE_INFINITY) +
      (this.#owesJobs() ? this.#patienceMs : relayedWorkLimits.patienceMsMin)
    );
  }

  /** Whether the leader has renewed the worker's leases so recently that they cannot have ended unnoticed. */
  isConfirmed(nowMs: number): boolean {
    return this.#pong !== 0 && nowMs < this.#pong / PINGS_PER_MS + this.#leaseMs;
  }

  isResting(nowMs: number): boolean {
    return nowMs < this.#restUntilMs;
  }

  renew(): void {
    this.#isPingDue = true;
  }

  settle(settlement: NumberedSettlement): void {
    this.#settlements.push(settlement);
  }

  tick(): void {
    this.ticks += 1;
    // An overloaded broker answers late. Reopening thousands of links would only add to its load.
    const messages = this.#channel.messagesOfBroker?.() ?? 0;
    this.silentTicks = this.#pong < this.#ping && messages === this.#messagesOfBroker ? this.silentTicks + 1 : 0;
    this.#messagesOfBroker = messages;
  }

  /** Sends the settlements, the credit if it has changed, and a ping if one is due. */
  flush(nowMs: number, mayDeferCredit: boolean): void {
    const creditTotal = this.#creditTotal;
    const isRecall = Math.max(creditTotal, this.#received) < this.#sentCreditTotal;
    const ping = this.#isPingDue || isRecall ? Math.max(this.#ping + 1, Math.floor(nowMs * PINGS_PER_MS)) : 0;
    if (isRecall) this.#recall = { creditTotal: this.#received + this.claimed, ping };
    if (this.#owesJobs() || this.#recall !== undefined) this.#askedMs ??= nowMs;
    const left = Math.max(0, this.#sentCreditTotal - this.#received);
    const hasEnough = left >= (mayDeferCredit ? CREDIT_SHARE_MIN : 1) * this.credit;
    if (ping === 0 && this.#settlements.length === 0 && hasEnough) return;
    this.#ping = ping || this.#ping;
    this.#isPingDue = false;
    this.#sentCreditTotal = creditTotal;
    const settlements = this.#settlements;
    this.#settlements = [];
    this.#channel.send({ creditTotal, settlements, ping });
  }

  close(): void {
    this.#channel.close();
  }

  #owesJobs(): boolean {
    return this.waitingPriority >= 0 && this.credit > 0;
  }

  #note({ leases, pong, waitingPriority }: WorkReport, nowMs: number): void {
    this.silentTicks = 0;
    this.waitingPriority = waitingPriority;
    if (pong !== 0) {
      this.#pong = pong;
      if (++this.#pongs === 1) this.renew();
      if (pong >= (this.#recall?.ping ?? 0)) this.#recall = undefined;
    }
    for (const { offsets } of leases) this.#received += offsets.length;
    if (leases.length > 0) this.#served(nowMs);
    if (leases.length > 0 || !(this.#owesJobs() || this.#recall !== undefined)) this.#askedMs = undefined;
  }

  /** With a fixed patience, the jobs of a slow leader would always arrive after their room has gone to the others. */
  #served(nowMs: number): void {
    const { patienceMsMin, patienceMsMax, restMsMax } = relayedWorkLimits;
    this.servedMs = nowMs;
    if (this.#askedMs === undefined) return;
    const delayMs = nowMs - this.#askedMs;
    this.#patienceMs = Math.min(Math.max(2 * delayMs, patienceMsMin), patienceMsMax);
    if (delayMs > patienceMsMin) this.#restUntilMs = nowMs + Math.min(REST_FACTOR * delayMs, restMsMax);
  }
}
