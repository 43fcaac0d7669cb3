import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Quire } from "../../src/client/index.ts";
import { makeCertificates, type TestCertificates } from "../support/certificates.ts";
import { type ClusterOptions, InProcessCluster } from "../support/in-process-cluster.ts";
import type { TestCluster } from "./test-cluster.ts";

export interface SecureBroker {
  readonly cluster: InProcessCluster | TestCluster;
  readonly certificates: TestCertificates;
  /** A client of the administrator `admin`, who logs in with a certificate. */
  readonly admin: Quire;
  stop(): Promise<void>;
}

type StartCluster = (options: ClusterOptions) => Promise<SecureBroker["cluster"]>;

/** Starts a cluster of one broker that requires TLS and logins, by default in this process. */
export async function startSecureBroker(
  flags: readonly string[] = [],
  start: StartCluster = InProcessCluster.start,
): Promise<SecureBroker> {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  const certificates = await makeCertificates(folder, { brokers: [1], users: ["admin"] });
  const { caFile } = certificates;
  const { certFile, keyFile } = certificates.broker(1);
  const tlsFlags = [
    "--tls-cert-file",
    certFile,
    "--tls-key-file",
    keyFile,
    "--tls-ca-file",
    caFile,
    "--tls-client-ca-file",
    caFile,
  ];
  const cluster = await start({
    brokers: 1,
    flags: [...tlsFlags, "--auth-mode", "required", "--auth-administrators", "admin", ...flags],
  });
  const stop = async (): Promise<void> => {
    await cluster[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true });
  };
  try {
    return {
      cluster,
      certificates,
      admin: await cluster.connect({ tls: { caFile, ...certificates.user("admin") } }),
      stop,
    };
  } catch (thrown) {
    await stop();
    throw thrown;
  }
}
