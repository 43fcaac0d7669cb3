import { QuireError } from "../../../base/errors.js";
import type { CallStep } from "./active-call.js";

export interface CallLimits {
  readonly unaryCallsMax: number;
  /** The maximum number of open streams of each method. */
  readonly streamsMax: number;
}

/**
 * Limits the unary calls in progress, and the open streams of each method. `streams` receives the number of open
 * streams by method.
 */
export function limitCalls({ unaryCallsMax, streamsMax }: CallLimits, streams: Map<string, number>): CallStep {
  let unaryCalls = 0;
  return (call) => {
    const { method } = call;
    if (call.isStream) {
      const open = streams.get(method) ?? 0;
      if (open >= streamsMax) throw tooManyStreams(method, open, streamsMax);
      streams.set(method, open + 1);
      call.onEnd(() => streams.set(method, (streams.get(method) ?? 0) - 1));
    } else {
      if (unaryCalls >= unaryCallsMax) throw tooManyCalls(unaryCallsMax);
      unaryCalls += 1;
      call.onEnd(() => {
        unaryCalls -= 1;
      });
    }
  };
}

const tooManyStreams = (method: string, streams: number, limit: number): QuireError => {
  const name = method.slice(method.lastIndexOf("/") + 1);
  return new QuireError(
    "TOO_MANY_STREAMS",
    `${streams} ${name} streams are open on this broker, which is the limit; use one stream for many partitions`,
    {
      details: { streams, limit },
      retryAfterMs: 1_000,
    },
  );
};

const tooManyCalls = (limit: number): QuireError =>
  new QuireError(
    "THROTTLED",
    `${limit} calls are in progress on this broker, which is the limit; try again in a moment`,
    {
      details: { limit },
      retryAfterMs: 200,
    },
  );
