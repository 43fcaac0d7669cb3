import { QuireError } from "../../../base/errors.ts";
import type { CallStep } from "./active-call.ts";

export interface CallLimits {
  readonly unaryCallsMax: number;
  /** The maximum number of open streams of each method. */
  readonly streamsMax: number;
}

/**
 * The last tenth of the limit on calls is for connections with fewer calls than this, so that a flood refuses only
 * itself.
 */
const LIGHT_CALLS = 16;
const RESERVED_SHARE = 0.1;

/**
 * Limits the unary calls in progress, and the open streams of each method. `streams` receives the number of open
 * streams by method.
 */
export function limitCalls({ unaryCallsMax, streamsMax }: CallLimits, streams: Map<string, number>): CallStep {
  let unaryCalls = 0;
  const byAddress = new Map<string, number>();
  const heavyCallsMax = unaryCallsMax - Math.floor(unaryCallsMax * RESERVED_SHARE);
  return (call) => {
    const { method } = call;
    if (call.isStream) {
      const open = streams.get(method) ?? 0;
      if (open >= streamsMax) throw tooManyStreams(method, open, streamsMax);
      streams.set(method, open + 1);
      call.onEnd(() => streams.set(method, (streams.get(method) ?? 0) - 1));
    } else {
      const { address } = call.context.caller;
      const own = byAddress.get(address) ?? 0;
      const limit = own < LIGHT_CALLS ? unaryCallsMax : heavyCallsMax;
      if (unaryCalls >= limit) throw tooManyCalls(limit);
      unaryCalls += 1;
      byAddress.set(address, own + 1);
      call.onEnd(() => {
        unaryCalls -= 1;
        const left = (byAddress.get(address) ?? 0) - 1;
        if (left > 0) byAddress.set(address, left);
        else byAddress.delete(address);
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
