import { unreachable } from "../base/assert.ts";
import { countdown } from "../base/call-context.ts";
import { groupSubscription } from "../base/connections/subscription-log.ts";
import type { QuireError } from "../base/errors.ts";
import { KIB } from "../base/limits.ts";
import type { MemberHandle } from "../core/broker/groups/group-coordinator.ts";
import type { MemberStream, Owned } from "../core/broker/groups/member-session.ts";
import type { BidiHandler, BidiStream } from "../server/listener/grpc/server-stream.ts";
import { ENTER_MS_MAX, type GroupEntry, prepareEntry, replicaSetsOf } from "../server/routing/enter-group.ts";
import type { StartOffsets } from "../server/routing/start-offsets.ts";
import type { JoinRequest, JoinRequestEnter, JoinResponse } from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import type { Edge } from "./edge.ts";
import { strategyCode } from "./group-messages.ts";
import { enteredTwice, notEntered, parseEnter, parseHolding } from "./join-requests.ts";
import { authorizeStream } from "./security/authorize-step.ts";
import { toEnter } from "./security/needs.ts";
import { integer, refuseField } from "./validate.ts";

/** While this many bytes wait for a slow member, only its newest assignment is kept for sending. */
const WAITING_BYTES_MAX = 64 * KIB;
const CONTROL_BYTES = 64;
/** The interval of heartbeats to a member that is being prepared to enter its group. */
const ENTRY_HEARTBEAT_MS = 300;
/** The minimum number of heartbeats that a member sends within its session timeout. */
const HEARTBEATS_PER_TIMEOUT = 3;
const HEARTBEAT_MS_MAX = 10_000;

/**
 * The Join stream of one group member. After the member has entered its group, it receives answers to its heartbeats,
 * and new assignments.
 */
export class JoinStream implements BidiHandler<JoinRequest>, MemberStream {
  readonly address: string;
  readonly #edge: Edge;
  readonly #stream: BidiStream<JoinRequest, Init<JoinResponse>>;
  readonly #startOffsets: StartOffsets;
  #membership: MemberHandle | undefined;
  /** Whether the member is being prepared to enter its group. No messages are read during this time. */
  #isEntering = false;
  #isFiltered = false;
  /** Whether the start offsets that the member requested are committed. */
  #hasStartOffsets = (): boolean => false;
  /** The newest assignment; undefined after it has been sent. */
  #unsentAssignment: { readonly version: number; readonly partitions: readonly Owned[] } | undefined;

  constructor(edge: Edge, startOffsets: StartOffsets, stream: BidiStream<JoinRequest, Init<JoinResponse>>) {
    this.#edge = edge;
    this.#startOffsets = startOffsets;
    this.#stream = stream;
    this.address = stream.context.caller.address;
    stream.serve(this, WAITING_BYTES_MAX);
    stream.acknowledge();
  }

  halfClosed(): void {
    this.end();
  }

  closed(): void {
    const membership = this.#membership;
    this.#membership = undefined;
    membership?.lost();
  }

  entered({ sessionTimeoutMs, strategy }: Parameters<MemberStream["entered"]>[0]): void {
    const heartbeatIntervalMs = Math.min(HEARTBEAT_MS_MAX, Math.floor(sessionTimeoutMs / HEARTBEATS_PER_TIMEOUT));
    const terms = {
      heartbeatIntervalMs,
      sessionTimeoutMs,
      strategy: strategyCode(strategy),
      coordinatorNodeId: this.#edge.view.self,
    };
    const entered = {
      ...terms,
      ...(this.#hasStartOffsets() && { begun: true }),
      ...(this.#isFiltered && { isFiltered: true }),
    };
    this.#write({ step: "entered", entered }, CONTROL_BYTES);
  }

  assign(version: number, partitions: readonly Owned[]): void {
    this.#unsentAssignment = { version, partitions };
    this.writable();
  }

  end(error?: QuireError): void {
    if (error === undefined) this.#stream.end();
    else this.#stream.fail(error);
  }

  receive(message: JoinRequest): void {
    if (message.step === "enter") return this.#enter(message.enter);
    const membership = this.#membership;
    if (message.step !== undefined && membership === undefined) throw notEntered();
    membership?.heartbeat();
    switch (message.step) {
      case "heartbeat":
        if (this.#stream.writable) this.#write({ step: "heartbeat", heartbeat: {} }, CONTROL_BYTES);
        return;
      case "holding": {
        const version = integer(message.holding.version, "holding.version", 0, Number.MAX_SAFE_INTEGER);
        const partitions = parseHolding(message.holding.partitions, "holding.partitions");
        return membership?.holds(version, replicaSetsOf(this.#edge.view, partitions));
      }
      case "leave":
        return membership?.leave();
      case undefined:
        return refuseField(
          "step",
          "is missing or not known to this broker",
          "set one of enter, heartbeat, holding and leave",
        );
      default:
        return unreachable(message);
    }
  }

  #enter(enter: JoinRequestEnter): void {
    if (this.#membership !== undefined) throw enteredTwice();
    const entry = parseEnter(enter);
    this.#isFiltered = entry.filter != null;
    authorizeStream(this.#stream, toEnter, enter, this.#edge);
    this.#stream.list(groupSubscription(enter.group));
    this.#isEntering = true;
    this.#readOrPause();
    const heartbeat = this.#edge.clock.every(ENTRY_HEARTBEAT_MS, () =>
      this.#write({ step: "heartbeat", heartbeat: {} }, CONTROL_BYTES),
    );
    this.#admit(entry)
      .catch((thrown: unknown) => this.#stream.fail(thrown))
      .finally(() => {
        heartbeat.cancel();
        this.#isEntering = false;
        this.#readOrPause();
      });
  }

  async #admit(entry: GroupEntry): Promise<void> {
    const { coordinator, clock } = this.#edge;
    const context = { ...this.#stream.context, remainingMs: countdown(clock, ENTER_MS_MAX) };
    const { request, hasStartOffsets } = await prepareEntry(this.#edge, this.#startOffsets, entry, context);
    this.#hasStartOffsets = hasStartOffsets;
    if (this.#stream.hasEnded) return;
    const membership = coordinator.enter(request, this);
    // `enter` may already have ended the stream.
    if (this.#stream.hasEnded) membership.lost();
    else this.#membership = membership;
  }

  writable(): void {
    if (this.#stream.writable && this.#unsentAssignment !== undefined) {
      const assignment = this.#unsentAssignment;
      this.#unsentAssignment = undefined;
      const bytes = assignment.partitions.reduce((sum, { topic }) => sum + topic.length + 20, CONTROL_BYTES);
      this.#write({ step: "assignment", assignment }, bytes);
    }
    this.#readOrPause();
  }

  #write(message: Init<JoinResponse>, bytes: number): void {
    this.#stream.write(message, bytes);
    this.#readOrPause();
  }

  /**
   * Stops reading while the member is being prepared to enter its group, and while too many messages wait for the
   * member. The group coordinator then receives no heartbeats from the member.
   */
  #readOrPause(): void {
    this.#stream.read(this.#stream.writable && !this.#isEntering);
  }
}
