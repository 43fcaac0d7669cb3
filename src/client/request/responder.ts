import { QuireError, toQuireError } from "../../base/errors.ts";
import type { Clock, Logger } from "../../base/ports.ts";
import { anySignal } from "../../base/waiting.ts";
import { checkNames, refuse } from "../options/option-checks.ts";
import type { Job } from "../queue/job.ts";
import type { WorkOptions } from "../queue/work-options.ts";
import { calendarOf } from "../shared/calendar-of.ts";
import { json, type Serializer } from "../shared/serializers.ts";
import type { ReplyContent, ReplyTopic } from "./reply-topic.ts";
import { errorHeaders, type ReplyAddress, replyAddressOf, replyHeaders, type TextHeader } from "./request-headers.ts";
import type { RequestContext, RequestHandler, RespondOptions } from "./request-options.ts";

export interface ResponderParts<Value, Reply> {
  readonly replies: ReplyTopic;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly handler: RequestHandler<Value, Reply>;
  readonly replySerializer: Serializer<Reply> | undefined;
}

const NAMES = ["concurrency", "replySerializer", "order", "limits", "leaseMs", "blockedMsMax", "clientId", "signal"];
const CONCURRENCY = 100;
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Returns the options of a responder's worker. @throws QuireError INVALID_SETTING */
export function workOptionsOf<Reply>(handler: unknown, options: RespondOptions<Reply>): WorkOptions {
  if (typeof handler !== "function") refuse("handler", `the handler must be a function, not ${typeof handler}`);
  checkNames("respond", options, NAMES);
  const { replySerializer = json(), concurrency = CONCURRENCY, ...others } = options;
  if (typeof replySerializer?.serialize !== "function")
    refuse("replySerializer", "replySerializer must be an object with serialize and deserialize");
  return { ...others, concurrency, onExpiry: "discard" };
}

/**
 * Runs the job of one request. The job is done only when its reply is acknowledged, so another responder takes over if
 * this one dies before.
 */
export async function respond<Value, Reply>(parts: ResponderParts<Value, Reply>, job: Job<Value>): Promise<void> {
  const address = addressOf(job);
  if (address instanceof QuireError) return job.deadLetter(address.message);
  if (address === undefined) return void (await parts.handler(job.value, contextOf(job)));
  const leftMs = (address.deadlineMs ?? Number.POSITIVE_INFINITY) - parts.clock.wallMs();
  // A request can expire after the worker has fetched it.
  if (leftMs <= 0) return;
  const deadline = new AbortController();
  const timer =
    leftMs > TIMER_MS_MAX ? undefined : calendarOf(parts.clock).after(leftMs, () => deadline.abort(expired()));
  const reply = await callHandler(parts, job, contextOf(job, address, deadline.signal));
  timer?.cancel();
  // Either nobody waits, or the job runs again. An error caused by the signal must not overtake the reply of that run.
  if (deadline.signal.aborted || job.isInterrupted || (job.abortedBy !== undefined && job.stopSignal.aborted)) return;
  try {
    await sendReply(parts.replies, job, address, reply);
  } catch (thrown) {
    parts.logger.warn(
      { topic: parts.replies.name, why: toQuireError(thrown).message },
      "a reply could not be sent, so its request may run again",
    );
    throw thrown;
  }
}

/**
 * Tells the requester that its request does not fit the responder's schema. It would otherwise wait until its deadline.
 */
export async function refuseRequest(replies: ReplyTopic, job: Job<unknown>, error: QuireError): Promise<void> {
  const address = addressOf(job);
  if (address !== undefined && !(address instanceof QuireError)) await sendReply(replies, job, address, failure(error));
}

/** Whether a job is a request whose deadline has passed. The brokers expire only jobs that no worker has begun. */
export function isOverdue(job: Job<unknown>, clock: Clock): boolean {
  const address = addressOf(job);
  return !(address instanceof QuireError) && address?.deadlineMs !== undefined && address.deadlineMs <= clock.wallMs();
}

function addressOf<Value>(job: Job<Value>): ReplyAddress | QuireError | undefined {
  try {
    return replyAddressOf(job.headers);
  } catch (thrown) {
    return toQuireError(thrown);
  }
}

interface Outcome {
  readonly value: ReplyContent;
  readonly headers: readonly TextHeader[];
}

const failure = (thrown: unknown): Outcome => ({ value: undefined, headers: errorHeaders(thrown) });

async function callHandler<Value, Reply>(
  parts: ResponderParts<Value, Reply>,
  job: Job<Value>,
  context: RequestContext,
): Promise<Outcome> {
  const { handler, replySerializer = json<Reply>() } = parts;
  try {
    const reply = await handler(job.value, context);
    return { value: reply === undefined ? undefined : replySerializer.serialize(reply), headers: [] };
  } catch (thrown) {
    return failure(thrown);
  }
}

async function sendReply<Value>(
  replies: ReplyTopic,
  job: Job<Value>,
  { id, partition }: ReplyAddress,
  reply: Outcome,
): Promise<void> {
  const send = ({ value, headers }: Outcome): Promise<unknown> =>
    replies.send(value, { partition, headers: [...replyHeaders(id), ...headers] });
  try {
    await send(reply);
  } catch (thrown) {
    const { reason, message } = toQuireError(thrown);
    if (reason === "RECORD_TOO_LARGE" || reason === "INVALID_FIELD") await send(failure(thrown));
    else if (reason === "PARTITION_NOT_FOUND") job.deadLetter(message);
    else throw thrown;
  }
}

/**
 * Uses the job's signal only if the handler does. The job would otherwise run again after a lost lease, although the
 * handler has succeeded.
 */
function contextOf<Value>(job: Job<Value>, address?: ReplyAddress, deadline?: AbortSignal): RequestContext {
  let signal: AbortSignal | undefined;
  let stopSignal: AbortSignal | undefined;
  return {
    get signal() {
      signal ??= anySignal(job.signal, deadline);
      return signal;
    },
    get stopSignal() {
      stopSignal ??= anySignal(job.stopSignal, deadline);
      return stopSignal;
    },
    key: job.key,
    headers: job.headers,
    attempt: job.attempt,
    deadlineMs: address?.deadlineMs,
    expectsReply: address !== undefined,
  };
}

const expired = (): QuireError => new QuireError("DEADLINE", "the requester waits no longer for the reply");
