import { QuireError } from "../../base/errors.ts";
import { PriorityShare } from "../../base/queues/priority-share.ts";
import { retryDelayMs } from "../../base/retry.ts";
import type { LeaseMessage } from "../../wire/generated/messages.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import { Congestion } from "./congestion.ts";
import { WorkLink, type WorkLinkParts } from "./work-link.ts";

export interface WorkLinksParts extends WorkLinkParts {
  readonly topic: string;
  readonly options: ClientOptions;
  readonly metadata: Metadata;
  /** Called if the client may no longer see the topic. */
  readonly onRefused: (error: QuireError) => void;
}

/** Credit below this is raised by any amount. */
const LARGE_CREDIT = 100;
/** A lease of this size costs little for each job. */
const LARGE_STEP = 500;

/**
 * Returns the least amount by which a worker with quick handlers raises its credit. Each raise becomes a lease, and the
 * end of that lease becomes a raise of the same size, so small leases would never merge. Jobs for the present credit
 * are on their way, and the raise then follows their arrival.
 */
const leastRaise = ({ credit, waitingPriority }: WorkLink): number =>
  waitingPriority < 0 || credit < LARGE_CREDIT ? 1 : Math.min(credit, LARGE_STEP);

/**
 * The streams of one worker: one to each broker that leads a partition of the topic. Divides the worker's room between
 * them.
 */
export class WorkLinks {
  readonly #parts: WorkLinksParts;
  readonly #links = new Map<number, WorkLink>();
  readonly #failures = new Map<number, { readonly count: number; readonly resumeMs: number }>();
  readonly #congestions = new Map<number, Congestion>();
  readonly #share = new PriorityShare();
  /** The time for which some partition has had no stream to its leader. */
  #unservedMs = 0;

  constructor(parts: WorkLinksParts) {
    this.#parts = parts;
  }

  get all(): readonly WorkLink[] {
    return [...this.#links.values()];
  }

  get hasWaitingJobs(): boolean {
    return this.#waitingPriorities() !== 0;
  }

  /** Returns the open stream to the leader of a partition. */
  toLeader(partition: number): WorkLink | undefined {
    const link = this.#links.get(
      this.#parts.metadata.cache.topic(this.#parts.topic)?.partitions[partition]?.nodeId ?? 0,
    );
    return link?.isOpen === true ? link : undefined;
  }

  /**
   * Opens streams to new leaders, and closes those to brokers that lead nothing. `elapsedMs` is the time since the last
   * call of the timer, or 0.
   */
  update(nowMs: number, elapsedMs: number): void {
    const { metadata, topic, options, onRefused } = this.#parts;
    const leaders = new Set(metadata.cache.topic(topic)?.partitions.map(({ nodeId }) => nodeId) ?? [0]);
    for (const link of this.all) {
      const hasMoved = metadata.cache.address(link.nodeId) !== link.address;
      if (hasMoved || !(leaders.has(0) || leaders.has(link.nodeId)))
        link.close(new QuireError("NOT_LEADER", `broker ${link.nodeId} leads no partition of ${topic}`));
      else if (elapsedMs > 0) link.checkSilence(nowMs, elapsedMs);
    }
    for (const nodeId of leaders) this.#open(nodeId, nowMs);
    // A deleted topic has no leaders, and only a stream tells the worker that its group is deleted too.
    if (metadata.cache.topic(topic) === undefined)
      for (const { nodeId } of metadata.cache.brokers()) this.#open(nodeId, nowMs);
    const isServed = [...leaders].every((nodeId) => this.#links.get(nodeId)?.isConfirmed(nowMs) === true);
    this.#unservedMs = isServed ? 0 : this.#unservedMs + elapsedMs;
    if (this.#unservedMs < options.stallMs) return;
    metadata.searchLeader();
    metadata.checkAccess(topic, onRefused);
  }

  /**
   * Notes that jobs have arrived. Those that a broker sends beside more urgent ones count as these, or they would use
   * up the turns of the other brokers.
   */
  served(link: WorkLink, { priorities, offsets }: LeaseMessage): void {
    const priority = Math.max(link.waitingPriority, priorities[0] ?? 0);
    this.#share.served(this.#waitingPriorities() | (1 << priority), priority, offsets.length);
  }

  /**
   * Gives the brokers credit for `room` jobs. It goes to those that have the most urgent jobs waiting. A broker without
   * waiting jobs gets some too, so that its next job needs no further message; the worker returns what it then has too
   * much. Credit is taken back only if `mayLower`, because a quick handler would otherwise cause two messages to each
   * broker for each job. While handlers run, their slots become free one by one, and no raise may wait.
   */
  divide(room: number, { mayLower, isRunning }: { mayLower: boolean; isRunning: boolean }, nowMs: number): void {
    const links = this.all.filter((link) => link.isOpen).sort((a, b) => a.servedMs - b.servedMs);
    const priority = this.#share.choose(this.#waitingPriorities());
    let chosen = priority < 0 ? 0 : links.filter((link) => link.waitingPriority === priority).length;
    let left = Math.max(0, room);
    for (const link of links) {
      const creditMax = link.congestion.creditMax(nowMs);
      let credit = link.waitingPriority < 0 && room > 0 ? Math.min(Math.ceil(room / links.length), creditMax) : 0;
      if (priority >= 0 && link.waitingPriority === priority) {
        credit = Math.min(Math.ceil(left / chosen--), creditMax);
        left -= credit;
      }
      const raise = credit - link.credit;
      if (raise >= (isRunning ? 1 : leastRaise(link)) || (mayLower && raise < 0)) link.credit = credit;
    }
  }

  #waitingPriorities(): number {
    let priorities = 0;
    for (const { waitingPriority } of this.#links.values())
      if (waitingPriority >= 0) priorities |= 1 << waitingPriority;
    return priorities;
  }

  #open(nodeId: number, nowMs: number): void {
    const address = this.#parts.metadata.cache.address(nodeId);
    if (address === undefined || this.#links.has(nodeId) || nowMs < (this.#failures.get(nodeId)?.resumeMs ?? 0)) return;
    this.#links.set(
      nodeId,
      new WorkLink(nodeId, address, this.#congestionOf(nodeId), {
        ...this.#parts,
        onClosed: (link, error) => this.#closed(link, error),
      }),
    );
  }

  #congestionOf(nodeId: number): Congestion {
    const { topic, options, open } = this.#parts;
    const { leaseMs } = open;
    const warn = (): void =>
      options.logger.warn(
        { topic, nodeId, leaseMs },
        "jobs from a broker do not arrive within leaseMs; raise it if the link is slow",
      );
    return this.#congestions.getOrInsertComputed(
      nodeId,
      () => new Congestion({ leaseMs, silenceMs: options.silenceMs }, warn),
    );
  }

  #closed(link: WorkLink, error: QuireError): void {
    const { ports, options, metadata, onClosed } = this.#parts;
    this.#links.delete(link.nodeId);
    const count = link.hasAnswered ? 0 : (this.#failures.get(link.nodeId)?.count ?? 0) + 1;
    // A worker that waits too long would lose leases that a returning broker has kept.
    const delayMs =
      count === 0
        ? 0
        : Math.min(retryDelayMs(count, options, ports.random), Math.max(500, this.#parts.open.leaseMs / 3));
    this.#failures.set(link.nodeId, { count, resumeMs: ports.clock.monotonicMs() + delayMs });
    if (error.status === "UNAVAILABLE") metadata.suspect(link.nodeId);
    onClosed(link, error);
  }
}
