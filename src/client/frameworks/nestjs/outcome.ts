import { fromEvent, isObservable, takeUntil } from "rxjs";
import { QuireError, type RequestContext } from "../../index.ts";

/** What a handler has produced: the values of its observable, and the error that has ended it. */
export interface Outcome {
  readonly values: readonly unknown[];
  readonly error?: unknown;
}

/**
 * The header by which a requester asks for the whole outcome, and the only field of the reply that contains it.
 *
 * Payloads have no envelope, so Nest services can share topics with other programs. Replies need one, because a handler
 * can emit several values and fail with any object. Other requesters get the last value or REQUEST_FAILED.
 */
export const OUTCOME = "quire-nestjs-outcome";

const VALUES_MAX = 10_000;

/**
 * Calls a handler, and collects all values of its observable if `keepsValues`, and otherwise the last one. `stopSignal`
 * unsubscribes, because an endless observable would keep its slot for ever. The handler's promise is awaited in any
 * case: nothing can stop it, and it would run beside the next job of its slot.
 *
 * @internal
 */
export async function collect(
  call: () => unknown,
  delivery: Pick<RequestContext, "signal" | "stopSignal">,
  keepsValues: boolean,
): Promise<Outcome> {
  const { stopSignal } = delivery;
  // Using `signal` keeps the job from being done, which is right only if the handler is cut short.
  const throwIfStopped = (): void => (stopSignal.aborted ? delivery.signal.throwIfAborted() : undefined);
  const values: unknown[] = [];
  try {
    throwIfStopped();
    const result = await call();
    if (!isObservable(result)) return { values: [result] };
    throwIfStopped();
    await result.pipe(takeUntil(fromEvent(stopSignal, "abort"))).forEach((value) => {
      if (values.length === VALUES_MAX)
        throw new QuireError(
          "RECORD_TOO_LARGE",
          `the handler has emitted more than ${VALUES_MAX} values; reply in pages`,
        );
      if (keepsValues) values.push(value);
      else values[0] = value;
    });
    throwIfStopped();
    return { values };
  } catch (thrown) {
    // JSON would leave nothing of an Error. Nest's proxy takes an error that is not truthy for a success.
    return {
      values,
      error: thrown instanceof Error || !thrown ? { status: "error", message: messageOf(thrown) } : thrown,
    };
  }
}

/** Returns the last value, for a caller that is not Nest. @throws Error if the handler has failed */
export function lastValueOf({ values, error }: Outcome): unknown {
  if (error !== undefined) throw new Error(messageOf(error));
  return values.at(-1);
}

/** Returns the outcome in a reply. The reply of a responder that is not Nest is one value. */
export function outcomeOf(reply: unknown): Outcome {
  const outcome = (reply as { readonly [OUTCOME]?: Outcome } | null)?.[OUTCOME];
  return outcome !== undefined && Array.isArray(outcome?.values) ? outcome : { values: [reply] };
}

function messageOf(error: unknown): string {
  if (typeof error !== "object" || error === null) return String(error);
  return "message" in error && typeof error.message === "string" ? error.message : JSON.stringify(error);
}
