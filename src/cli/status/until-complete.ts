import { QuireError, toQuireError } from "../../base/errors.ts";
import { Backoff } from "../../base/retry.ts";
import { systemClock } from "../../base/system-ports.ts";
import { delay } from "../../base/waiting.ts";
import type { CallLimits, ClusterDescription, Quire } from "../../client/index.ts";
import { plural } from "../output/print.ts";
import { isComplete, missingInCluster } from "./incomplete-replicas.ts";

interface WaitLimits {
  /** Default: no limit. */
  readonly timeoutMs?: number;
  /** When `timeoutMs` has begun, on the monotonic clock. Default: now. */
  readonly sinceMs?: number;
  readonly signal?: AbortSignal;
}

export interface UntilCompleteOptions extends WaitLimits {
  /**
   * The minimum number of brokers; default 1. Without a higher number, a cluster could count as complete before all its
   * brokers have joined.
   */
  readonly brokers?: number;
}

interface Poll<State> extends WaitLimits {
  readonly ask: (limits: CallLimits) => Promise<State>;
  /** Returns why the wait goes on, or undefined if it is over. */
  readonly obstacleIn: (state: State) => string | undefined;
}

/**
 * The limits of the pause between two requests. The pause is short at first, because a cluster that has just started is
 * soon complete. It then doubles, because a cluster with a broker that is down takes longer.
 */
const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1_000;
/** The default of the client option `requestTimeoutMs`. With less time left, a request gets only that time. */
const REQUEST_MS = 10_000;

/** Resolves when the cluster is complete and has at least `options.brokers` brokers. Fails like `pollCluster`. */
export const untilComplete = (
  quire: Quire,
  { brokers = 1, ...limits }: UntilCompleteOptions = {},
): Promise<ClusterDescription> =>
  pollCluster({
    ...limits,
    ask: (callLimits) => quire.cluster(callLimits),
    obstacleIn(cluster) {
      if (!isComplete(cluster)) return missingInCluster(cluster).join("\n");
      const joined = cluster.brokers.length;
      return joined < brokers ? `${joined} of ${plural(brokers, "broker")} have joined` : undefined;
    },
  });

/**
 * Asks for the state of the cluster until it has no obstacle. Repeats requests that fail, unless the user is refused.
 *
 * @throws QuireError NOT_READY after `timeoutMs`, with the last obstacle; or the abort reason of `signal`
 */
export async function pollCluster<State>(options: Poll<State>): Promise<State> {
  const { timeoutMs = Number.POSITIVE_INFINITY, signal, ask, obstacleIn } = options;
  const deadlineMs = (options.sinceMs ?? systemClock.monotonicMs()) + timeoutMs;
  const remainingMs = (): number => Math.max(0, Math.ceil(deadlineMs - systemClock.monotonicMs()));
  let missing: string | undefined;
  const backoff = new Backoff(PAUSE_MS_MIN, PAUSE_MS_MAX);
  while (remainingMs() > 0) {
    signal?.throwIfAborted();
    try {
      const state = await ask({
        ...(signal && { signal }),
        ...(remainingMs() < REQUEST_MS && { timeoutMs: remainingMs() }),
      });
      missing = obstacleIn(state);
      if (missing === undefined) return state;
    } catch (thrown) {
      signal?.throwIfAborted();
      const { status, retry, reason, message } = toQuireError(thrown);
      if (retry === "never" && (status === "UNAUTHENTICATED" || status === "PERMISSION_DENIED")) throw thrown;
      // A request that the deadline has cut short says less than the one before it.
      if (missing === undefined || reason !== "DEADLINE" || remainingMs() > PAUSE_MS_MIN) missing = message;
    }
    await delay(systemClock, Math.min(backoff.next(), remainingMs()));
  }
  missing ??= "no broker answered";
  throw new QuireError("NOT_READY", `the cluster is not complete after ${timeoutMs / 1_000} s:\n${missing}`);
}

/**
 * Connects a client, waits with `untilComplete`, and closes the client.
 *
 * @param addresses the addresses of brokers, `host:port`
 */
export async function untilClusterComplete(
  addresses: readonly string[],
  options: Pick<UntilCompleteOptions, "signal"> & Required<Pick<UntilCompleteOptions, "brokers" | "timeoutMs">>,
): Promise<void> {
  const { connect } = await import("../../client/index.ts");
  const { timeoutMs, signal } = options;
  await using quire = await connect({
    brokers: addresses,
    connectTimeoutMs: timeoutMs,
    ...(signal !== undefined && { signal }),
  });
  await untilComplete(quire, options);
}
