import type { ClusterConnection } from "./workers/worker-messages.ts";

/** The port through which a benchmark reaches its user, and the user's cluster. */
export interface BenchHost {
  /** `share` is from 0 to 1. `text` is called only if someone sees it. */
  showProgress(label: string): { update(share: number, text: () => string): void; stop(): void };
  warn(text: string): void;
  /** Returns the cluster to measure if the benchmark starts none. */
  runningCluster(): Promise<RunningCluster>;
  /** Resolves when `brokers` brokers have joined the cluster and every replica is complete. */
  untilComplete(
    addresses: readonly string[],
    options: { readonly brokers: number; readonly timeoutMs: number; readonly signal: AbortSignal },
  ): Promise<void>;
}

interface RunningCluster {
  readonly connection: ClusterConnection;
  /** Adds advice for the user to an error of `connect`. */
  withRemedy(thrown: unknown): unknown;
}
