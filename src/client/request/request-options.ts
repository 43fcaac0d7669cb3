import type { Headers, Key } from "../produce/send-options.ts";
import type { WorkOptions } from "../queue/work-options.ts";
import type { RecordHeader } from "../read/received-record.ts";
import type { Serializer } from "../shared/serializers.ts";

export interface RequestOptions<Reply = unknown> {
  /**
   * The time in milliseconds after which the request rejects with DEADLINE, and the responder's signal is aborted. 1 to
   * 86,400,000; default 30,000.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Cancels the request, which then rejects with the signal's reason. A waiting request does not run, and the signal of
   * a running one is aborted.
   */
  readonly signal?: AbortSignal | undefined;
  /** With `order: "key"` of the responders, the requests of a key run one after the other. */
  readonly key?: Key | undefined;
  readonly headers?: Headers | undefined;
  /** From 0 (default) to 9, which runs first. */
  readonly priority?: number | undefined;
  /** Reads the reply. Default: `json()`. */
  readonly replySerializer?: Serializer<Reply> | undefined;
}

export interface RespondOptions<Reply = unknown>
  extends Pick<WorkOptions, "order" | "limits" | "leaseMs" | "blockedMsMax" | "clientId" | "signal"> {
  /** The maximum number of handler calls that this responder runs at the same time. 1 to 100,000; default 100. */
  readonly concurrency?: number;
  /** Writes the reply. Default: `json()`. */
  readonly replySerializer?: Serializer<Reply> | undefined;
}

/** What a handler knows about its request, besides the value. */
export interface RequestContext {
  /**
   * Aborted when the requester cancels (JOB_CANCELLED) or waits no longer (DEADLINE), or when the request goes to
   * another responder (LEASE_LOST, CANCELLED).
   */
  readonly signal: AbortSignal;
  /** `Job.stopSignal`, which is also aborted at the deadline. @internal */
  readonly stopSignal: AbortSignal;
  readonly key: string | undefined;
  readonly headers: readonly RecordHeader[];
  /** Above 1 if an earlier responder has died or closed with this request. */
  readonly attempt: number;
  /** The time until which the requester waits, in milliseconds since 1970. Undefined if there is no limit. */
  readonly deadlineMs: number | undefined;
  /**
   * False for a record that was sent with `send`. It gets no reply, and is repeated like a job if the handler throws.
   */
  readonly expectsReply: boolean;
}

/** Returns the reply to a request. If it throws, the request fails with REQUEST_FAILED. */
export type RequestHandler<Value, Reply> = (value: Value, context: RequestContext) => Reply | PromiseLike<Reply>;
