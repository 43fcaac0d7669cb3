import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { relayedWorkLimits } from "../../../../base/limits.ts";
import { type PrioritySet, PriorityShare } from "../../../../base/queues/priority-share.ts";
import { retryDelayMs } from "../../../../base/retry.ts";
import type { LeaseDelivery } from "../../../../core/broker/queues/queues-port.ts";
import { otherBroker } from "../../remote-broker.ts";
import type { Routing } from "../../routing.ts";
import { LocalChannel } from "./local-channel.ts";
import type { WorkChannel, WorkChannelEvents, WorkerIdentity, WorkReport } from "./work-channel.ts";
import { WorkLink } from "./work-link.ts";

export type WorkRouting = Pick<Routing, "view" | "queues" | "clock" | "random" | "scheduler" | "openWorkChannel">;

export interface WorkLinksEvents {
  receive(link: WorkLink, report: WorkReport): void;
  /** A link has ended, and may be opened again. */
  broken(): void;
  /** A link was opened, or a partition has another term. Settlements that are added now precede the credit. */
  relinked(): void;
  /** The worker cannot go on. */
  refused(error: QuireError): void;
}

const prioritiesOf = (links: readonly WorkLink[]): PrioritySet =>
  links.reduce((set, { waitingPriority }) => (waitingPriority < 0 ? set : set | (1 << waitingPriority)), 0);

/** The links of one worker: one to each broker that leads a partition of the topic. */
export class WorkLinks {
  readonly #routing: WorkRouting;
  readonly #topic: string;
  readonly #worker: WorkerIdentity;
  readonly #events: WorkLinksEvents;
  readonly #links = new Map<NodeId, WorkLink>();
  /** The brokers whose last link has ended, until a new link has lasted for some time. */
  readonly #failures = new Map<
    NodeId,
    { readonly count: number; readonly resumeMs: number; readonly wasUnanswered: boolean }
  >();
  readonly #share = new PriorityShare();
  /** The first credit waits until this time for the reports of all leaders, so that it goes to the most urgent jobs. */
  #lookUntilMs: number | undefined;
  /** The sum of the terms of the known leaders. Undefined after a link was opened. */
  #terms: number | undefined = 0;

  constructor(routing: WorkRouting, topic: string, worker: WorkerIdentity, events: WorkLinksEvents) {
    this.#routing = routing;
    this.#topic = topic;
    this.#worker = worker;
    this.#events = events;
  }

  /** Whether no further job can arrive. */
  get isQuiet(): boolean {
    return this.#all().every(({ claimed }) => claimed === 0);
  }

  /** Whether every leader has answered on a link, so that credit would reach it at once. */
  get isLinked(): boolean {
    return [...this.#leaders()].every(
      (nodeId) => nodeId !== undefined && this.#links.get(nodeId)?.hasReported === true,
    );
  }

  /**
   * Whether `tick` has nothing to do until a link sends or a leader changes. A worker at rest does not tick and ignores
   * changes of other topics, so it costs only its renewals.
   */
  get isAtRest(): boolean {
    return this.isLinked && this.#all().every((link) => link.isAnswered && !this.#failures.has(link.nodeId));
  }

  /** Whether some leader renews the worker's leases. */
  hasLeader(nowMs: number): boolean {
    const leaders = this.#leaders();
    return this.#all().some((link) => leaders.has(link.nodeId) && link.isConfirmed(nowMs));
  }

  toLeader(partition: number): WorkLink | undefined {
    const { view } = this.#routing;
    const replicaSetId = view.partition({ topic: this.#topic, partition })?.replicaSetId;
    const nodeId = replicaSetId === undefined ? undefined : view.seekLeader(replicaSetId)?.nodeId;
    return nodeId === undefined ? undefined : this.#links.get(nodeId);
  }

  /**
   * Opens links to new leaders, and closes those to brokers that lead nothing. Returns the time at which a link may be
   * opened again, or Infinity.
   */
  follow(nowMs: number): number {
    const leaders = this.#leaders();
    // A partition without a known leader may still be served through its link.
    if (!leaders.has(undefined)) for (const link of this.#all()) if (!leaders.has(link.nodeId)) this.#drop(link);
    let nextMs = Number.POSITIVE_INFINITY;
    for (const nodeId of leaders) {
      if (nodeId === undefined || this.#links.has(nodeId)) continue;
      const resumeMs = this.#failures.get(nodeId)?.resumeMs ?? nowMs;
      if (resumeMs > nowMs) nextMs = Math.min(nextMs, resumeMs);
      else this.#open(nodeId);
    }
    this.#lookUntilMs ??= nowMs + relayedWorkLimits.patienceMsMin;
    const { view } = this.#routing;
    const terms = sumOf(
      view.topic(this.#topic)?.assignments ?? [],
      ({ replicaSetId }) => view.leader(replicaSetId)?.term ?? 0,
    );
    const isNew = terms > (this.#terms ?? -1);
    this.#terms = terms;
    if (isNew) this.#events.relinked();
    return nextMs;
  }

  /**
   * Gives the leaders credit for `room` jobs, and sends what the links have. Returns the time at which the room must be
   * divided again, or Infinity.
   */
  flush(room: number, nowMs: number, mayDeferCredit: boolean): number {
    const links = this.#all();
    if (links.every(({ hasReported }) => hasReported)) this.#lookUntilMs &&= 0;
    const lookUntilMs = this.#lookUntilMs ?? 0;
    if (nowMs >= lookUntilMs) this.#divide(links, room, nowMs);
    for (const link of links) link.flush(nowMs, mayDeferCredit);
    return Math.min(...[lookUntilMs, ...links.map(({ overdueMs }) => overdueMs)].filter((ms) => ms > nowMs));
  }

  /**
   * Notes that jobs have arrived. Those that a leader sends beside more urgent ones count as these, or they would use
   * up the turns of the other leaders.
   */
  served(link: WorkLink, { priorities, offsets }: LeaseDelivery): void {
    const priority = Math.max(link.waitingPriority, priorities[0] ?? 0);
    this.#share.served(prioritiesOf(this.#all()) | (1 << priority), priority, offsets.length);
  }

  renew(): void {
    for (const link of this.#links.values()) link.renew();
  }

  /**
   * Ends the links to silent brokers. Counts ticks instead of time, because answers wait unread while this broker is
   * paused.
   */
  tick(): void {
    const { tickMs, silenceMs } = relayedWorkLimits;
    for (const link of this.#all()) {
      link.tick();
      if (link.silentTicks * tickMs > silenceMs)
        this.#ended(link, new QuireError("BROKER_UNREACHABLE", `broker ${link.nodeId} does not answer`));
      else if (link.hasReported && link.ticks * tickMs > silenceMs) this.#failures.delete(link.nodeId);
    }
  }

  close(): void {
    for (const link of this.#all()) this.#drop(link);
  }

  #all(): WorkLink[] {
    return [...this.#links.values()];
  }

  #leaders(): Set<NodeId | undefined> {
    const { view } = this.#routing;
    return new Set(
      view.topic(this.#topic)?.assignments.map(({ replicaSetId }) => view.seekLeader(replicaSetId)?.nodeId),
    );
  }

  #divide(links: readonly WorkLink[], room: number, nowMs: number): void {
    const usable = links.filter((link) => link.hasReported && link.isConfirmed(nowMs) && nowMs < link.overdueMs);
    for (const link of links) if (!usable.includes(link)) link.credit = 0;
    const waiting = usable.filter(({ waitingPriority }) => waitingPriority >= 0);
    const rested = waiting.filter((link) => !link.isResting(nowMs));
    const candidates = rested.length > 0 ? rested : waiting;
    const priority = this.#share.choose(prioritiesOf(candidates));
    const claims = usable.map((link) => {
      const { credit, claimed, waitingPriority, wasWaiting, servedMs } = link;
      return {
        link,
        credit,
        claimed,
        isWaiting: waitingPriority >= 0,
        wasWaiting,
        isChosen: waitingPriority === priority && candidates.includes(link),
        servedMs,
      };
    });
    const credits = divideRoom(room, claims);
    for (const claim of claims) {
      claim.link.credit = credits.get(claim) ?? 0;
      claim.link.wasWaiting = claim.isWaiting;
    }
  }

  #open(nodeId: NodeId): void {
    const { view, queues, clock, random, openWorkChannel } = this.#routing;
    const broker = otherBroker(view, nodeId);
    if (broker === undefined && nodeId !== view.self) return;
    const open = (events: WorkChannelEvents): WorkChannel =>
      broker === undefined
        ? new LocalChannel(queues, this.#worker, events)
        : openWorkChannel(broker, this.#worker, events);
    const link = new WorkLink({
      nodeId,
      leaseMs: this.#worker.leaseMs,
      // Random, so that workers with little room wait at different leaders.
      servedMs: -1 - random.below(1_000),
      open,
      receive: (from, report) => this.#events.receive(from, report),
      ended: (from, error) => this.#ended(from, error),
      monotonicMs: () => clock.monotonicMs(),
    });
    this.#links.set(nodeId, link);
    this.#terms = undefined;
  }

  #drop(link: WorkLink): void {
    this.#links.delete(link.nodeId);
    link.close();
  }

  #ended(link: WorkLink, error: QuireError): void {
    const { clock, random } = this.#routing;
    const before = this.#failures.get(link.nodeId);
    const count = (before?.count ?? 0) + 1;
    this.#drop(link);
    // The stream that fences a link may be its own predecessor, whose opening has arrived late.
    const isFenced = error.reason === "MEMBER_FENCED" && before?.wasUnanswered !== true;
    if (isFenced || error.reason === "GROUP_NOT_FOUND" || error.status === "INVALID_ARGUMENT")
      return this.#events.refused(error);
    const delayMs = count === 1 ? 0 : retryDelayMs(count - 1, relayedWorkLimits, random, error);
    this.#failures.set(link.nodeId, {
      count,
      resumeMs: clock.monotonicMs() + delayMs,
      wasUnanswered: !link.hasReported,
    });
    this.#events.broken();
  }
}

/** What one leader has of a worker's room. */
interface RoomClaim {
  readonly credit: number;
  /** The number of jobs that may still arrive, at least `credit`. */
  readonly claimed: number;
  /** Whether jobs wait for credit now, and whether they did at the last division. */
  readonly isWaiting: boolean;
  readonly wasWaiting: boolean;
  /** Whether the waiting jobs have the priority whose turn it is. */
  readonly isChosen: boolean;
  /** The time at which the last jobs have arrived. */
  readonly servedMs: number;
}

/**
 * Returns the new credit of each leader. No credit rises unless the room covers all jobs that may then arrive, so
 * credit that is taken from one leader reaches another in a later division, after the recall is answered.
 *
 * While jobs wait, the chosen leaders take turns and the idle ones return their credit. Otherwise the credit is spread
 * over all leaders, so that a new job needs no further message. If there is too little for all, it stays with those
 * that had the last jobs.
 */
function divideRoom(room: number, claims: readonly RoomClaim[]): Map<RoomClaim, number> {
  const chosen = claims.filter(({ isChosen }) => isChosen).sort((a, b) => a.servedMs - b.servedMs);
  const isIdle = chosen.length === 0;
  const recipients = isIdle ? claims.toSorted((a, b) => b.servedMs - a.servedMs) : chosen;
  const shareAt = (at: number): number => Math.ceil((room - (isIdle ? at : 0)) / recipients.length);
  const credits = new Map<RoomClaim, number>();
  let left = room;
  for (const [at, claim] of (isIdle ? recipients : claims).entries()) {
    const creditMax = claim.isWaiting ? room : !isIdle ? 0 : claim.wasWaiting ? shareAt(at) : room;
    const kept = Math.max(0, Math.min(claim.credit, creditMax, left));
    credits.set(claim, kept);
    left -= kept;
  }
  let free = claims.reduce((rest, { claimed }) => rest - claimed, room);
  for (const [at, claim] of recipients.entries()) {
    const kept = credits.get(claim) ?? 0;
    const added = Math.max(0, Math.min(shareAt(at) - kept, free));
    credits.set(claim, kept + added);
    free -= added;
  }
  return credits;
}
