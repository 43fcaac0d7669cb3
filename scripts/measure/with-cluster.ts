import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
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
  readonly flags?: readonly string[];
  /** The folder of another built version, whose brokers and client are used. */
  readonly build?: string | undefined;
}

async function loadBuild(folder: string): Promise<{ readonly LocalCluster: typeof LocalCluster; readonly connect: typeof connect }> {
  const load = (file: string) => import(pathToFileURL(resolve(folder, "dist/src", file)).href);
  return { ...(await load("cli/local/local-cluster.js")), ...(await load("client/index.js")) };
}

/** Runs a measurement with a new cluster of three brokers, and removes the cluster afterwards. */
export async function withCluster<Result>(
  run: (measured: MeasuredCluster) => Promise<Result>,
  { http = false, kafka = false, flags = [], build }: ClusterOptions = {},
): Promise<Result> {
  const version = build === undefined ? { LocalCluster, connect } : await loadBuild(build);
  const folder = mkdtempSync(join(tmpdir(), "quire-measure-"));
  const cluster = await version.LocalCluster.start({ folder, brokers: BROKERS, http, flags, ...(kafka && { kafkaPortBase: "free" }) });
  try {
    await untilComplete(cluster);
    const quire = await version.connect({ brokers: cluster.addresses, deliveryTimeoutMs: 60_000 });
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
