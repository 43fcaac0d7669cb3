import { QuireError, toQuireError } from "../../base/errors.js";
import { systemClock } from "../../base/system-ports.js";
import { delay } from "../../base/waiting.js";
import type { ClusterDescription, Quire } from "../../client/index.js";
import { plural } from "../output/print.js";
import { isComplete, missingInCluster } from "./incomplete-replicas.js";

export interface UntilCompleteOptions {
  /** Default: no limit. */
  readonly timeoutMs?: number;
  /** When `timeoutMs` has begun, on the monotonic clock. Default: now. */
  readonly sinceMs?: number;
  readonly signal?: AbortSignal;
  /**
   * The minimum number of brokers; default 1. Without a higher number, a cluster could count as complete before all its
   * brokers have joined.
   */
  readonly brokers?: number;
  /** Called with each description of a cluster that is not complete or has too few brokers. */
  readonly onIncomplete?: (cluster: ClusterDescription) => void;
}

/**
 * The limits of the pause between two requests. The pause is short at first, because a cluster that has just started is
 * soon complete. It then doubles, because a cluster with a broker that is down takes longer.
 */
const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1_000;
/** The default of the client option `requestTimeoutMs`. With less time left, a request gets only that time. */
const REQUEST_MS = 10_000;

/**
 * Resolves when the cluster is complete and has at least `options.brokers` brokers. Repeats requests that fail, unless
 * the user is refused.
 *
 * @throws QuireError NOT_READY after `timeoutMs`, with the reasons why the cluster is not complete; or the abort reason
 * of `signal`
 */
export async function untilComplete(quire: Quire, options: UntilCompleteOptions = {}): Promise<ClusterDescription> {
  const { timeoutMs = Number.POSITIVE_INFINITY, signal, brokers = 1, onIncomplete } = options;
  const deadlineMs = (options.sinceMs ?? systemClock.monotonicMs()) + timeoutMs;
  const remainingMs = (): number => Math.max(0, Math.ceil(deadlineMs - systemClock.monotonicMs()));
  let missing: string | undefined;
  for (let pauseMs = PAUSE_MS_MIN; remainingMs() > 0; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
    signal?.throwIfAborted();
    try {
      const cluster = await quire.cluster({
        ...(signal && { signal }),
        ...(remainingMs() < REQUEST_MS && { timeoutMs: remainingMs() }),
      });
      if (isComplete(cluster) && cluster.brokers.length >= brokers) return cluster;
      onIncomplete?.(cluster);
      missing =
        missingInCluster(cluster).join("\n") || `${cluster.brokers.length} of ${plural(brokers, "broker")} have joined`;
    } catch (thrown) {
      signal?.throwIfAborted();
      const { status, retry, reason, message } = toQuireError(thrown);
      if (retry === "never" && (status === "UNAUTHENTICATED" || status === "PERMISSION_DENIED")) throw thrown;
      // A request that the deadline has cut short says less than the one before it.
      if (missing === undefined || reason !== "DEADLINE" || remainingMs() > PAUSE_MS_MIN) missing = message;
    }
    await delay(systemClock, Math.min(pauseMs, remainingMs()));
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
  const { connect } = await import("../../client/index.js");
  const { timeoutMs, signal } = options;
  const quire = await connect({
    brokers: addresses,
    connectTimeoutMs: timeoutMs,
    ...(signal !== undefined && { signal }),
  });
  try {
    await untilComplete(quire, options);
  } finally {
    await quire.close();
  }
}
