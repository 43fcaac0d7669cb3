import { groupSubscription } from "../../base/connections/subscription-log.ts";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { BidiHandler, BidiStream } from "../../server/listener/grpc/server-stream.ts";
import { consumeLimits } from "../../server/routing/streams/consume/consume-limits.ts";
import { GroupConsumer, type StopOptions } from "../../server/routing/streams/consume/group-consumer.ts";
import { checkReady } from "../../server/routing/topics.ts";
import type { ConsumeOpenMessage, ConsumeRequest } from "../../wire/generated/messages.ts";
import type { ConsumeResponse } from "../../wire/messages/consume-response.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { FollowShared } from "../follow/follow-stream.ts";
import { authorizeStream } from "../security/authorize-step.ts";
import { toEnter } from "../security/needs.ts";
import { refuseField, required } from "../validate.ts";
import { watchClient } from "../watch-client.ts";
import { ConsumeOutput } from "./consume-output.ts";
import { type ConsumePlan, parseOpen, parsePositions } from "./parse-consume.ts";
import { RecordSender } from "./record-sender.ts";

/** The time for the last commit, and again for leaving, if the client does not wait for them. */
const HURRY_MS = 400;
const MESSAGES_PER_SESSION_TIMEOUT = 5;
const PROGRESS_CHECKS_PER_TIMEOUT = 10;

interface Opened {
  readonly plan: ConsumePlan;
  readonly consumer: GroupConsumer;
  readonly sender: RecordSender;
}

/** A Consume stream: a member of a consumer group that reaches the coordinator and all leaders through this broker. */
export class ConsumeStream implements BidiHandler<ConsumeRequest> {
  readonly #shared: FollowShared;
  readonly #stream: BidiStream<ConsumeRequest, Init<ConsumeResponse>>;
  readonly #output: ConsumeOutput;
  #opened: Opened | undefined;
  #isOpening = false;
  #isHalfClosed = false;
  #isStopping = false;
  /** The time for which the client has had unprocessed records and sent no message. */
  #stuckMs = 0;

  constructor(shared: FollowShared, stream: BidiStream<ConsumeRequest, Init<ConsumeResponse>>) {
    this.#shared = shared;
    this.#stream = stream;
    this.#output = new ConsumeOutput(stream, shared.edge.clock);
    stream.serve(this, limits.sharedMessageBytes);
  }

  receive(request: ConsumeRequest): void {
    if (this.#opened !== undefined) {
      if (request.open !== null) refuseField("open", "is set again", "set it only in the first message");
      return this.#apply(this.#opened, request);
    }
    this.#isOpening = true;
    this.#stream.read(false);
    this.#open(required(request.open, "open"), request).catch((thrown: unknown) => this.#stream.fail(thrown));
  }

  writable(): void {
    this.#opened?.sender.wake();
  }

  /**
   * Notes that the client has ended its side of the call. This does not count as `leave`, because grpc-js reports a
   * cancelled call in the same way.
   */
  halfClosed(): void {
    this.#isHalfClosed = true;
    if (!this.#isOpening) this.#stop({ commitMs: consumeLimits.lastCommitMs, leaveMs: this.#leaveMsIf(false) });
  }

  shutdown(reason: QuireError): void {
    if (!this.#isStopping) this.#stop({ commitMs: HURRY_MS, leaveMs: this.#leaveMsIf(false, HURRY_MS) }, reason);
    else this.#shared.edge.clock.after(2 * HURRY_MS, () => this.#stream.fail(reason));
  }

  closed(): void {
    this.#shared.memory.streams.delete(this.#stream);
    const isDenied = toQuireError(this.#stream.context.signal.reason).reason === "PERMISSION_DENIED";
    this.#stop({ commitMs: consumeLimits.leaveMs, leaveMs: this.#leaveMsIf(isDenied) });
  }

  async #open(open: ConsumeOpenMessage, first: ConsumeRequest): Promise<void> {
    const { edge, memory } = this.#shared;
    const stream = this.#stream;
    const output = this.#output;
    const plan = parseOpen(open, edge);
    await stream.session.require(toEnter(open));
    if (stream.hasEnded) return;
    authorizeStream(stream, toEnter, open, edge);
    checkReady(edge.view);
    stream.list(groupSubscription(plan.entry.group));
    memory.streams.add(stream);
    const sender = new RecordSender({ ...this.#shared, plan, stream, output, advanced: (at) => consumer.advanced(at) });
    let hasEntered = false;
    const consumer: GroupConsumer = new GroupConsumer(edge, plan, {
      address: stream.context.caller.address,
      window: sender.window,
      entered: () => {
        if (!hasEntered) output.write({ memberId: plan.entry.member.memberId });
        hasEntered = true;
      },
      tell: (notice, position) => output.tell(notice, position),
      read: (partition) => sender.read(partition),
      fail: (error) => this.#fail(error, { leaves: error.retry === "never" }),
    });
    this.#opened = { plan, consumer, sender };
    this.#isOpening = false;
    sender.run().catch((thrown: unknown) => this.#fail(toQuireError(thrown), { leaves: false }));
    this.#watch(this.#opened);
    this.#apply(this.#opened, first);
    if (this.#isHalfClosed) this.halfClosed();
    else stream.read(true);
  }

  #apply({ consumer }: Opened, request: ConsumeRequest): void {
    // Both lists are checked first, so that an invalid message changes nothing.
    const processed = parsePositions(request.processed, "processed");
    const released = parsePositions(request.released, "released");
    this.#stuckMs = 0;
    for (const position of processed) consumer.report(position, { isRelease: false });
    for (const position of released) consumer.report(position, { isRelease: true });
    if (request.leave) this.#stop({ commitMs: consumeLimits.lastCommitMs, leaveMs: consumeLimits.leaveMs });
  }

  /** Sends heartbeats, and tells a slow handler from a frozen client and from a hanging handler. */
  #watch({ plan, sender }: Opened): void {
    const { edge } = this.#shared;
    const { context } = this.#stream;
    const { progressTimeoutMs, entry } = plan;
    const { sessionTimeoutMs } = entry.member;
    const silenceMs = Math.min(edge.limits.streamHeartbeatMs, sessionTimeoutMs / MESSAGES_PER_SESSION_TIMEOUT);
    this.#stream.onSilence(silenceMs / 2, () => this.#output.write({}));
    watchClient(edge, context, {
      timeoutMs: sessionTimeoutMs,
      silent: (silentMs) => this.#fail(silentClient(entry.group, silentMs), { leaves: true }),
    });
    // Counts checks and not time, so that a stall of this broker does not condemn the client.
    const periodMs = Math.min(1_000, progressTimeoutMs / PROGRESS_CHECKS_PER_TIMEOUT);
    const timer = edge.clock.every(periodMs, () => {
      this.#stuckMs = sender.window.isEmpty ? 0 : this.#stuckMs + periodMs;
      if (this.#stuckMs > progressTimeoutMs) this.#fail(hangingHandler(entry.group, plan), { leaves: true });
    });
    onAbort(context.signal, () => timer.cancel());
  }

  /**
   * Returns the time limit for leaving the group, or undefined if the member stays. A member that may return on another
   * stream keeps its partitions for its session timeout.
   */
  #leaveMsIf(leaves: boolean, leaveMs: number = consumeLimits.leaveMs): number | undefined {
    return leaves || this.#opened?.plan.isAnonymous === true ? leaveMs : undefined;
  }

  #fail(error: QuireError, { leaves }: { readonly leaves: boolean }): void {
    this.#stop({ commitMs: leaves ? consumeLimits.leaveMs : HURRY_MS, leaveMs: this.#leaveMsIf(leaves) }, error);
  }

  /** Stops the consumer once, and then ends the stream. */
  #stop(options: StopOptions, reason?: QuireError): void {
    if (this.#isStopping) return;
    this.#isStopping = true;
    const end = (error: QuireError | undefined): void => {
      this.#output.flush();
      if (error === undefined) this.#stream.end();
      else this.#stream.fail(error);
    };
    if (this.#opened === undefined) return end(reason);
    const stopped = this.#opened.consumer.stop(options);
    this.#opened.sender.close();
    void stopped.then((commitError) => end(reason ?? commitError));
  }
}

const silentClient = (group: string, silentMs: number): QuireError =>
  new QuireError(
    "DEADLINE",
    `the client has answered no ping for ${silentMs} ms, and has left group ${group}; ` +
      "use a longer session_timeout_ms if it may pause for so long",
    { details: { group } },
  );

const hangingHandler = (group: string, { progressTimeoutMs }: ConsumePlan): QuireError =>
  new QuireError(
    "DEADLINE",
    `the client has reported no progress for ${progressTimeoutMs} ms, and has left group ${group}; ` +
      "report each record when it is processed, or use a longer progress_timeout_ms",
    { details: { group, progressTimeoutMs } },
  );
