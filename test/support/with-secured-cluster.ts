import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect, type Quire } from "quiremq";
import { holderFiles } from "../../src/cli/certs/certificate-folder.ts";
import { untilComplete } from "../../src/cli/status/until-complete.ts";
import { LocalCluster } from "../../src/tools/local-cluster/local-cluster.ts";
import { QUIRE } from "./run-quire.ts";

const NODE_IDS = [1, 2, 3];
const COMPLETE_TIMEOUT_MS = 300_000;

/** `logins` includes TLS. */
export type Protection = "none" | "tls" | "logins";

export interface SecuredCluster {
  readonly cluster: LocalCluster;
  /** A client that may do everything. */
  readonly admin: Quire;
  readonly caFile: string;
  /** Has the folders `user-admin` and `user-stranger`, each with `user.crt` and `user.key`. */
  readonly certificateFolder: string;
}

/** Runs the command line, and returns its output. */
export async function runQuire(
  args: readonly string[],
  variables: Readonly<Record<string, string>> = {},
): Promise<string> {
  return (await promisify(execFile)(process.execPath, [QUIRE, ...args], { env: { ...process.env, ...variables } }))
    .stdout;
}

/**
 * Runs `run` with a new cluster of three brokers whose certificates `quire certs` has made, and removes the cluster
 * afterwards.
 */
export async function withSecuredCluster<Result>(
  protection: Protection,
  run: (secured: SecuredCluster) => Promise<Result>,
  furtherFlagsOf: (nodeId: number) => readonly string[] = () => [],
  onLine?: (nodeId: number, line: string) => void,
): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  const certificateFolder = join(folder, "certificates");
  let cluster: LocalCluster | undefined;
  let admin: Quire | undefined;
  try {
    if (protection !== "none") await makeCertificates(certificateFolder);
    const flagsOf = (nodeId: number): string[] => [
      ...securityFlags(protection, certificateFolder, nodeId),
      ...furtherFlagsOf(nodeId),
    ];
    cluster = await LocalCluster.start({ folder, brokers: NODE_IDS.length, flagsOf, ...(onLine && { onLine }) });
    const { caFile, certFile, keyFile } = holderFiles(certificateFolder, { kind: "user", name: "admin" });
    admin = await connect({
      brokers: cluster.addresses,
      ...(protection !== "none" && { tls: { caFile, certFile, keyFile } }),
    });
    await untilComplete(admin, { brokers: NODE_IDS.length, timeoutMs: COMPLETE_TIMEOUT_MS });
    return await run({ cluster, admin, caFile, certificateFolder });
  } finally {
    await admin?.close();
    await cluster?.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

export async function makeCertificates(folder: string): Promise<void> {
  await runQuire(["certs", "init", "--folder", folder]);
  const holders = [
    ...NODE_IDS.map((id) => ["--broker", String(id), "--host", "127.0.0.1"]),
    ["--user", "admin"],
    ["--user", "stranger"],
  ];
  await Promise.all(holders.map((holder) => runQuire(["certs", "issue", ...holder, "--folder", folder])));
}

/** The flags of a broker, with the certificates of `makeCertificates` in `folder`. */
export function securityFlags(protection: Protection, folder: string, nodeId: number): string[] {
  if (protection === "none") return [];
  const { caFile, certFile, keyFile } = holderFiles(folder, { kind: "broker", nodeId, hosts: [] });
  const tls = ["--tls-cert-file", certFile, "--tls-key-file", keyFile, "--tls-ca-file", caFile];
  return protection === "tls"
    ? tls
    : [...tls, "--tls-client-ca-file", caFile, "--auth-mode", "required", "--auth-administrators", "admin"];
}
