import { QuireError } from "../../../../base/errors.ts";
import type { NodeId } from "../../../../base/ids.ts";
import type { Timer } from "../../../../base/ports.ts";
import { notConnected } from "../../../../base/refusals.ts";
import { retryDelayMs } from "../../../../base/retry.ts";
import { chooseCoordinator } from "../../../../core/broker/groups/choose-coordinator.ts";
import type { Owned } from "../../../../core/broker/groups/member-session.ts";
import type { Line } from "../../peers/pipe.ts";
import type { Routing } from "../../routing.ts";
import { consumeLimits } from "./consume-limits.ts";
import type { CoordinatorNote, MemberGreeting, MemberNote } from "./member-lines.ts";

export interface MemberEvents {
  /** Returns the partitions whose records the client may still process, or whose last commit is under way. */
  holding(): readonly Owned[];
  /** Called for each coordinator. `hasBegun` is `Entered.begun` of group.proto. */
  entered(hasBegun: boolean): void;
  assigned(partitions: readonly Owned[]): void;
  /** The session has expired, and other members may own the partitions. The member enters again. */
  expired(): void;
  /** The member cannot stay in the group through this broker. No further events follow. */
  failed(error: QuireError): void;
}

/** Keeps a client of this broker in its group: finds the coordinator, follows it, and sends heartbeats. */
export class RelayedMember {
  readonly #routing: Routing;
  readonly #greeting: MemberGreeting;
  readonly #events: MemberEvents;
  readonly #heartbeats: Timer;
  readonly #unwatch: () => void;
  #line: Line | undefined;
  #coordinator: NodeId | undefined;
  #isEntered = false;
  #version = 0;
  #assigned: readonly Owned[] = [];
  #failures = 0;
  #lastError: QuireError | undefined;
  #cutOff: Timer | undefined;
  #isReportDue = false;
  #retry: Timer | undefined;
  #leaving: { readonly timer: Timer; readonly done: () => void } | undefined;
  #isClosed = false;

  constructor(routing: Routing, greeting: MemberGreeting, events: MemberEvents) {
    const { clock, view } = routing;
    this.#routing = routing;
    this.#greeting = greeting;
    this.#events = events;
    const intervalMs = greeting.entry.member.sessionTimeoutMs / consumeLimits.heartbeatsPerTimeout;
    this.#heartbeats = clock.every(intervalMs, () => this.#send({ type: "heartbeat" }));
    // The links between brokers notice a silent coordinator sooner than the line does.
    this.#unwatch = view.watch(() => {
      const coordinator = this.#coordinator;
      if (coordinator !== undefined && !view.isAlive(coordinator)) this.#recover(notConnected(coordinator));
      else this.#checkCutOff();
    });
    this.#enter();
  }

  /** Tells the coordinator that `holding` has changed. The changes of one turn share a note. */
  report(): void {
    if (this.#isReportDue) return;
    this.#isReportDue = true;
    this.#routing.clock.soon(() => {
      this.#isReportDue = false;
      this.#send({ type: "holding", version: this.#version, partitions: this.#events.holding() });
    });
  }

  /** Leaves the group and closes. Resolves after the confirmation, or after `timeoutMs`. Call it once. */
  leave(timeoutMs: number): Promise<void> {
    return new Promise((done) => {
      if (this.#isClosed) return done();
      this.#leaving = { timer: this.#routing.clock.after(timeoutMs, () => this.close()), done };
      this.#send({ type: "leave" });
    });
  }

  /** The member stays in the group until its session ends. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#hangUp();
    this.#heartbeats.cancel();
    this.#retry?.cancel();
    this.#cutOff?.cancel();
    this.#unwatch();
    this.#leaving?.timer.cancel();
    this.#leaving?.done();
  }

  #enter(named?: NodeId): void {
    const { view, groups, memberLines } = this.#routing;
    const { entry, address } = this.#greeting;
    const held = this.#events.holding();
    // The coordinator treats an instance without partitions as new, and would let it fence its replacement.
    const holding = held.length === 0 && entry.member.instanceId !== "" ? this.#assigned : held;
    const greeting: MemberGreeting = { entry: { ...entry, holding }, address };
    this.#coordinator = named ?? chooseCoordinator(view, entry.group, groups.group(entry.group)) ?? view.self;
    this.#line = memberLines.toBroker(this.#coordinator, greeting, {
      receive: (note) => this.#receive(note as CoordinatorNote),
      ended: (why) => this.#recover(why),
    });
  }

  #receive(note: CoordinatorNote): void {
    if (note.type === "entered") {
      this.#isEntered = true;
      this.#failures = 0;
      this.#checkCutOff();
      if (this.#leaving === undefined) this.#events.entered(note.hasBegun);
      else this.#send({ type: "leave" });
    } else if (this.#leaving === undefined) {
      this.#version = note.version;
      this.#assigned = note.partitions;
      this.#events.assigned(note.partitions);
      this.report();
    }
  }

  #recover(error: QuireError): void {
    const { clock, random } = this.#routing;
    const hasLeft = this.#leaving !== undefined && this.#isEntered && error.reason !== "NOT_COORDINATOR";
    this.#hangUp();
    if (hasLeft) return this.close();
    if (isExpiry(error)) this.#events.expired();
    else if (error.retry === "never" || error.status === "RESOURCE_EXHAUSTED") return this.#fail(error);
    if (this.#isClosed) return;
    this.#failures += 1;
    this.#lastError = error;
    this.#checkCutOff();
    const named = error.details["coordinatorNodeId"] as NodeId | undefined;
    const delayMs = retryDelayMs(this.#failures, consumeLimits, random);
    this.#retry = clock.after(delayMs, () => this.#enter(named));
  }

  /**
   * Gives up after some time without a coordinator. A broker that is cut off chooses itself, and admits the members in
   * its old metadata, while their sessions run out at the real coordinator.
   */
  #checkCutOff(): void {
    const { clock, view } = this.#routing;
    const { group, member } = this.#greeting.entry;
    const isAlone = this.#coordinator === view.self && view.controller === undefined;
    if (this.#isClosed || (this.#failures === 0 && !isAlone)) {
      this.#cutOff?.cancel();
      this.#cutOff = undefined;
      return;
    }
    const cutOffMs = Math.max(consumeLimits.cutOffMsMin, member.sessionTimeoutMs * consumeLimits.cutOffPart);
    this.#cutOff ??= clock.after(cutOffMs, () =>
      this.#fail(cutOff(view.self, group, this.#failures > 0 ? this.#lastError : undefined)),
    );
  }

  #fail(error: QuireError): void {
    this.close();
    if (this.#leaving === undefined) this.#events.failed(error);
  }

  #hangUp(): void {
    this.#line?.close();
    this.#line = undefined;
    this.#coordinator = undefined;
    this.#isEntered = false;
    // Each line counts its assignments from 1. An older number would confirm assignments that have not arrived.
    this.#version = 0;
  }

  #send(note: MemberNote): void {
    if (this.#isEntered) this.#line?.send(note);
  }
}

/** The other refusals with this reason name a successor, or no group if another stream has the member's id. */
const isExpiry = ({ reason, details }: QuireError): boolean =>
  reason === "MEMBER_FENCED" && details["group"] !== undefined && details["successor"] === undefined;

const cutOff = (self: NodeId, group: string, cause: QuireError | undefined): QuireError =>
  new QuireError(
    "BROKER_UNREACHABLE",
    `broker ${self} cannot join group ${group} (${cause?.message ?? "it reaches no controller"}); ` +
      "open the stream again at another broker",
    { details: { group }, cause },
  );
