import { InvariantError } from "../../../base/assert.ts";
import { type CallContext, countdown, ownCall } from "../../../base/call-context.ts";
import { QuireError, toQuireError } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import { NoAnswerError } from "../../../base/no-answer-error.ts";
import { onAbort } from "../../../base/on-abort.ts";
import type { Clock } from "../../../base/ports.ts";
import { fromOutcome, type Outcome, toOutcome } from "../peer-outcome.ts";
import type { Dial, ServeLine } from "./lines.ts";
import type { PeerMessage, PeerRpc } from "./peer-call.ts";

interface Greeting {
  readonly rpc: PeerRpc;
  readonly request: PeerMessage;
  readonly timeoutMs: number;
}

type Answer = (rpc: PeerRpc, request: PeerMessage, call: CallContext) => Promise<unknown>;

/** Limits a call without a deadline, because JSON has no infinity. */
const TIMEOUT_MS_MAX = 60_000;

/**
 * Sends a broker's own request as the greeting of a line, whose only value is the outcome. All requests of one turn
 * share one write, whereas each RPC costs both brokers an HTTP/2 stream with its headers.
 *
 * @throws QuireError the refusal of the other broker; `NoAnswerError` if no answer came
 */
export function askOverLine(
  { dial, clock }: { readonly dial: Dial; readonly clock: Clock },
  to: NodeId,
  { rpc, request }: Omit<Greeting, "timeoutMs">,
  { signal, remainingMs }: CallContext,
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const cancelled = (): QuireError => new QuireError("CANCELLED", `the request to broker ${to} was cancelled`);
    if (signal.aborted) return reject(new NoAnswerError(cancelled(), false));
    const end = (outcome: unknown): void => {
      line.close();
      timer.cancel();
      unwatch();
      if (outcome instanceof QuireError) reject(outcome);
      else resolve(outcome);
    };
    const giveUp = (why: QuireError): void => end(new NoAnswerError(why, true));
    const timeoutMs = Math.ceil(Math.min(remainingMs(), TIMEOUT_MS_MAX));
    const line = dial.toBroker(to, { rpc, request, timeoutMs } satisfies Greeting, {
      receive: (outcome) => end(fromOutcome(outcome as Outcome)),
      ended: giveUp,
    });
    const timer = clock.after(timeoutMs, () =>
      giveUp(new QuireError("DEADLINE", `broker ${to} has not answered within ${Math.round(timeoutMs)} ms; try again`)),
    );
    const unwatch = onAbort(signal, () => giveUp(cancelled()));
  });
}

/** Returns the server for `askOverLine`. A request is cancelled when its line ends. */
export const answerOverLine =
  (clock: Clock, answer: Answer): ServeLine =>
  (_partition, greeting, line) => {
    const { rpc, request, timeoutMs } = greeting as Greeting;
    const cancellation = new AbortController();
    const call = { ...ownCall(countdown(clock, timeoutMs), cancellation.signal), forwarded: true };
    void answer(rpc, request, call)
      .then((result): Outcome => ({ answer: result }), failedOutcome)
      .then((outcome) => {
        line.send(outcome);
        line.close();
      });
    return { receive() {}, ended: (why) => cancellation.abort(why) };
  };

/** A broken invariant must stop this process. */
function failedOutcome(thrown: unknown): Outcome {
  const error = toQuireError(thrown);
  if (error.cause instanceof InvariantError) throw error.cause;
  return toOutcome(error);
}
