import type * as grpc from "@grpc/grpc-js";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Clock, Random, Timer } from "../../base/ports.ts";
import { isAtLimit, retryDelayMs } from "../../base/retry.ts";
import { abortable, pause } from "../../base/waiting.ts";
import { openBidi } from "../../wire/call.ts";
import type { JoinRequest, JoinResponse, OwnedPartitionMessage } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { groupService } from "../../wire/services.ts";
import { fromGrpcError } from "../../wire/status.ts";
import { isUnreachable } from "../access/refusal.ts";
import { othersInTurn } from "../connection/broker-waits.ts";
import type { Connections } from "../connection/connections.ts";
import { HangDetector } from "./handler-activity.ts";
import { type MemberEvent, type MemberOptions, type MemberPlan, toErrorMessage } from "./member-messages.ts";

export interface GroupMemberParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly connections: Connections;
  readonly options: MemberOptions;
  /** Returns the addresses of the known brokers. The member tries them in this order, beginning with a random one. */
  readonly addresses: () => readonly string[];
}

type EventWithoutId = MemberEvent extends infer Event
  ? Event extends { readonly id: number }
    ? Omit<Event, "id">
    : never
  : never;
type Call = grpc.ClientDuplexStream<Init<JoinRequest>, JoinResponse>;

/**
 * The maximum time to wait for the coordinator to confirm that the member has left. Without a confirmation, the session
 * expires later.
 */
const LEAVE_MS = 2_000;
/**
 * The maximum number of consecutive redirects that the member follows without a pause. The limit is needed because two
 * brokers may redirect to each other.
 */
const REDIRECTS_MAX = 3;
/**
 * A broker must answer within this fraction of the session timeout, or within `ANSWER_MS_MIN` if that is longer. The
 * member then usually has time to join at another broker before its session expires.
 */
const SESSION_PART = 1 / 3;
const ANSWER_MS_MIN = 1_000;
/**
 * A coordinator counts as silent after this many heartbeat intervals without a message. `ANSWER_MS_MIN` can raise this
 * limit, and `silenceMs` can lower it.
 */
const HEARTBEATS_MISSED = 2;
const HANG_CHECKS_PER_TIMEOUT = 20;

/**
 * Keeps a consumer in its group: finds the group coordinator, joins, sends heartbeats, reports the owned partitions,
 * joins again after a failure, and leaves. It does not process records. It can run in a separate thread, so that a
 * consumer whose handler blocks the event loop stays in the group.
 */
export class GroupMember {
  readonly #plan: MemberPlan;
  readonly #parts: GroupMemberParts;
  readonly #onEvent: (event: EventWithoutId) => void;
  readonly #ended = new AbortController();
  readonly #hangTimer: Timer;
  /** The owned partitions, as the consumer last reported them. */
  #owned: readonly OwnedPartitionMessage[];
  /** Partitions from assignments that the consumer has not confirmed yet. The consumer may already process them. */
  #unconfirmed: readonly OwnedPartitionMessage[] = [];
  /** The partitions of the newest assignment, even if the consumer has lost them since. */
  #assigned: readonly OwnedPartitionMessage[] = [];
  #newestVersion = 0;
  /** The number of the newest stream to a coordinator. */
  #stream = 0;
  #call: Call | undefined;
  #isJoined = false;
  #hasEverJoined = false;
  #isLeaving = false;
  /** The address of the coordinator to try next, if a broker has named it. */
  #coordinator: string | undefined;
  #failuresInRow = 0;
  #redirectsInRow = 0;
  #hasReportedEnd = false;

  constructor(
    plan: MemberPlan,
    owned: readonly OwnedPartitionMessage[],
    activity: Int32Array,
    parts: GroupMemberParts,
    onEvent: (event: EventWithoutId) => void,
  ) {
    this.#plan = plan;
    this.#owned = owned;
    this.#parts = parts;
    this.#onEvent = onEvent;
    const { clock } = parts;
    const intervalMs = Math.max(10, Math.min(1_000, plan.progressTimeoutMs / HANG_CHECKS_PER_TIMEOUT));
    const detector = new HangDetector(activity, intervalMs, clock.monotonicMs());
    this.#hangTimer = clock.every(intervalMs, () => {
      const stuckMs = detector.check(clock.monotonicMs());
      if (stuckMs > plan.progressTimeoutMs) this.leave(hangError(plan, stuckMs));
    });
  }

  /**
   * Joins the group, and joins again after failures. Resolves after `leave`, `close`, or an error that prevents the
   * member from joining again.
   */
  async run(): Promise<void> {
    let address: string | undefined;
    while (!this.#ended.signal.aborted) {
      address = this.#chooseBroker(address);
      const { waits } = this.#parts.connections;
      // Between joining and leaving, heartbeats are too rare to show a hang. The metadata reports it.
      const isOverdue = (waitedMs: number): boolean => (!this.#isJoined || this.#isLeaving) && waits.isSlow(waitedMs);
      const terms = { address, isOverdue, needsReadyBroker: false };
      const attend = (signal: AbortSignal): Promise<QuireError> => this.#attend(terms.address, signal);
      const error = await waits.attempt(terms, this.#ended.signal, attend).catch(toQuireError);
      if (this.#ended.signal.aborted) return;
      await this.#recover(error, address);
    }
  }

  /**
   * Reports the owned partitions after the consumer has applied the assignment `version` of `stream`. If the member has
   * a newer stream, nothing is sent, because the consumer reports again after the first assignment of that stream.
   */
  reportOwned(stream: number, version: number, partitions: readonly OwnedPartitionMessage[]): void {
    this.#owned = partitions;
    if (stream === this.#stream && version === this.#newestVersion) this.#unconfirmed = [];
    if (stream === this.#stream && this.#isJoined)
      this.#call?.write({ step: "holding", holding: { version, partitions } });
  }

  /** Leaves the group. @param error the reason; undefined if the consumer has asked to leave */
  leave(error?: QuireError): void {
    if (this.#isLeaving) return;
    this.#isLeaving = true;
    this.#hangTimer.cancel();
    if (error !== undefined) this.#reportEnd(error);
    if (this.#isJoined) this.#call?.write({ step: "leave", leave: {} });
    this.#parts.clock.after(LEAVE_MS, () => this.#end(undefined));
  }

  /** Ends the member without leaving the group and without further events. */
  close(): void {
    this.#hangTimer.cancel();
    this.#ended.abort(new QuireError("CANCELLED", "the group member was closed"));
  }

  #chooseBroker(last: string | undefined): string {
    const addresses = this.#parts.addresses();
    const coordinator = this.#coordinator;
    this.#coordinator = undefined;
    if (coordinator !== undefined) return coordinator;
    const before = last ?? addresses[this.#parts.random.below(addresses.length)];
    return this.#parts.connections.waits.choose(othersInTurn(addresses, before), last);
  }

  /** Joins the group through one broker. Resolves with the error that ended the stream. */
  async #attend(address: string, signal: AbortSignal): Promise<QuireError> {
    const { connections, clock, options } = this.#parts;
    const client = await abortable(connections.ready(address, "control"), signal);
    const call: Call = openBidi(client, groupService.Join);
    this.#stream += 1;
    this.#call = call;
    const timers: Timer[] = [];
    let lastResponseMs = clock.monotonicMs();
    let silenceMs = Math.min(
      options.silenceMs,
      Math.max(ANSWER_MS_MIN, (this.#plan.sessionTimeoutMs || options.silenceMs) * SESSION_PART),
    );
    try {
      return await new Promise<QuireError>((resolve) => {
        onAbort(signal, () => resolve(toQuireError(signal.reason)));
        call.on("error", (error: grpc.ServiceError) => resolve(fromGrpcError(error)));
        call.on("end", () =>
          resolve(new QuireError("SHUTTING_DOWN", `the coordinator at ${address} ended the stream`)),
        );
        call.on("data", (response: JoinResponse) => {
          // A response of an earlier stream can arrive late.
          if (this.#call !== call) return;
          lastResponseMs = clock.monotonicMs();
          if (response.step === "entered") {
            const { heartbeatIntervalMs } = response.entered;
            silenceMs = Math.min(options.silenceMs, Math.max(ANSWER_MS_MIN, HEARTBEATS_MISSED * heartbeatIntervalMs));
            timers.push(
              clock.every(Math.max(10, heartbeatIntervalMs), () => call.write({ step: "heartbeat", heartbeat: {} })),
            );
          }
          this.#receive(response);
        });
        const checkSilence = (): void => {
          const silentMs = clock.monotonicMs() - lastResponseMs;
          if (silentMs > silenceMs)
            resolve(
              new QuireError(
                "BROKER_UNREACHABLE",
                `the coordinator at ${address} sent nothing for ${Math.round(silentMs)} ms`,
              ),
            );
        };
        timers.push(clock.every(Math.max(20, Math.min(500, silenceMs / 5)), checkSilence));
        // An empty filter asks for all records. Without the field, the coordinator would take this for a client that
        // knows no filters.
        const { progressTimeoutMs: _, filter = {}, ...enter } = this.#plan;
        call.write({ step: "enter", enter: { ...enter, filter, holding: this.#holding() } });
      });
    } finally {
      for (const timer of timers) timer.cancel();
      this.#call = undefined;
      this.#isJoined = false;
      call.cancel();
    }
  }

  /** Returns the partitions with which the member enters the group. */
  #holding(): readonly OwnedPartitionMessage[] {
    // A busy consumer may receive an assignment late, and only then begin to process the partitions in it. The
    // coordinator must not treat these partitions as released, so they are included.
    const holding = union(this.#owned, this.#unconfirmed);
    // The coordinator treats an instance without partitions as new, and would let it fence its replacement.
    return holding.length === 0 && this.#plan.instanceId !== "" ? this.#assigned : holding;
  }

  #receive(response: JoinResponse): void {
    if (this.#ended.signal.aborted) return;
    switch (response.step) {
      case "entered": {
        this.#isJoined = true;
        this.#hasEverJoined = true;
        this.#failuresInRow = 0;
        this.#redirectsInRow = 0;
        if (this.#isLeaving) this.#call?.write({ step: "leave", leave: {} });
        const { coordinatorNodeId, sessionTimeoutMs, begun = false } = response.entered;
        this.#onEvent({ type: "joined", coordinatorNodeId, sessionTimeoutMs, hasBegun: begun });
        break;
      }
      case "assignment": {
        const { version, partitions } = response.assignment;
        if (this.#isLeaving) break;
        this.#unconfirmed = union(this.#unconfirmed, partitions);
        this.#assigned = partitions;
        this.#newestVersion = version;
        this.#onEvent({ type: "assignment", stream: this.#stream, version, partitions });
        break;
      }
      default:
        // Heartbeats have no content. Unknown messages from later releases are ignored.
        break;
    }
  }

  /**
   * Handles the end of a stream. Ends the member if it cannot join again. Otherwise, pauses before the next attempt if
   * necessary.
   */
  async #recover(error: QuireError, address: string): Promise<void> {
    if (this.#isLeaving && (error.retry === "never" || error.reason === "SHUTTING_DOWN")) return this.#end(undefined);
    const { options, random, clock } = this.#parts;
    if (error.reason === "NOT_COORDINATOR") {
      const coordinator = error.details["coordinatorAddress"];
      if (typeof coordinator === "string" && coordinator !== "") this.#coordinator = coordinator;
      this.#redirectsInRow += 1;
      if (this.#redirectsInRow <= REDIRECTS_MAX) return;
      this.#failuresInRow += 1;
    } else if (error.reason === "MEMBER_FENCED" && error.details["successor"] === undefined) {
      this.#owned = [];
      this.#unconfirmed = [];
      this.#failuresInRow += 1;
      this.#onEvent({ type: "fenced", error: toErrorMessage(error) });
    } else if (error.retry === "never" || (isAtLimit(error) && !this.#hasEverJoined)) {
      return this.#end(error);
    } else {
      this.#failuresInRow += 1;
      this.#redirectsInRow = 0;
      this.#onEvent({ type: "disconnected", address, error: toErrorMessage(error) });
    }
    // If a broker is unreachable, the next broker is tried without a pause, until all brokers were tried.
    if (isUnreachable(error) && this.#failuresInRow < this.#parts.addresses().length) return;
    await pause(clock, retryDelayMs(this.#failuresInRow, options, random, error), this.#ended.signal);
  }

  #end(error: QuireError | undefined): void {
    if (this.#ended.signal.aborted) return;
    this.#reportEnd(error);
    this.close();
  }

  #reportEnd(error: QuireError | undefined): void {
    if (this.#hasReportedEnd || this.#ended.signal.aborted) return;
    this.#hasReportedEnd = true;
    this.#onEvent({ type: "ended", error: error === undefined ? undefined : toErrorMessage(error) });
  }
}

function union(
  some: readonly OwnedPartitionMessage[],
  others: readonly OwnedPartitionMessage[],
): readonly OwnedPartitionMessage[] {
  if (others.length === 0) return some;
  if (some.length === 0) return others;
  const all = new Map<string, OwnedPartitionMessage>();
  for (const owned of [...some, ...others]) all.set(`${owned.topic}/${owned.partition}`, owned);
  return [...all.values()];
}

const hangError = ({ group, progressTimeoutMs }: MemberPlan, stuckMs: number): QuireError =>
  new QuireError(
    "DEADLINE",
    `a handler of group ${group} has not returned for ${Math.round(stuckMs)} ms; ` +
      `the limit is ${progressTimeoutMs} ms (progressTimeoutMs). The consumer has left the group`,
    { details: { group, stuckMs: Math.round(stuckMs), progressTimeoutMs } },
  );
