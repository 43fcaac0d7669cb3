import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LocalCluster } from "../../src/cli/local/local-cluster.js";
import { untilClusterComplete } from "../../src/cli/status/until-complete.js";
import { connect, type Quire } from "../../src/client/index.js";

const BROKERS = 3;
const COMPLETE_TIMEOUT_MS = 300_000;

export interface MeasuredCluster {
  readonly cluster: LocalCluster;
  readonly quire: Quire;
}

interface ClusterOptions {
  readonly http?: boolean;
  readonly kafka?: boolean;
  /** Starts the brokers of another version. */
  readonly start?: typeof LocalCluster.start;
}

/** Runs a measurement with a new cluster of three brokers, and removes the cluster afterwards. */
export async function withCluster<Result>(
  run: (measured: MeasuredCluster) => Promise<Result>,
  { http = false, kafka = false, start = LocalCluster.start }: ClusterOptions = {},
): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), "quire-measure-"));
  const cluster = await start({ folder, brokers: BROKERS, http, ...(kafka && { kafkaPortBase: "free" }) });
  try {
    await untilComplete(cluster);
    const quire = await connect({ brokers: cluster.addresses, deliveryTimeoutMs: 60_000 });
    try {
      return await run({ cluster, quire });
    } finally {
      await quire.close();
    }
  } finally {
    await cluster.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

export const untilComplete = ({ addresses }: LocalCluster): Promise<void> =>
  untilClusterComplete(addresses, { brokers: BROKERS, timeoutMs: COMPLETE_TIMEOUT_MS });

/** Values of `valueBytes` each, `totalBytes` in all. */
export function* values(totalBytes: number, valueBytes: number): Iterable<string> {
  const value = "x".repeat(valueBytes);
  for (let sent = 0; sent < totalBytes; sent += valueBytes) yield value;
}
