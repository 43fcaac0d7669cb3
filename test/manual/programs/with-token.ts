import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { ConnectOptions, TlsOptions } from "quiremq";
import { makeCertificates } from "../../support/certificates.ts";
import { InProcessCluster } from "../../support/in-process-cluster.ts";
import { WAIT_MS_MAX } from "../../support/until.ts";

/**
 * Starts a broker that requires TLS and logins, because the in-memory cluster ignores `tls`. Returns the names for a
 * program: `process` with the user's token in QUIRE_TOKEN, and a `connect` that reaches this broker and finds `ca.crt`.
 */
export async function startWithToken(t: TestContext, user: string) {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const certificates = await makeCertificates(folder, { brokers: [1], users: ["admin"] });
  const { caFile } = certificates;
  const { certFile, keyFile } = certificates.broker(1);
  const cluster = await InProcessCluster.start({
    brokers: 1,
    flags: [
      ...["--tls-cert-file", certFile, "--tls-key-file", keyFile, "--tls-ca-file", caFile],
      ...["--tls-client-ca-file", caFile, "--auth-mode", "required", "--auth-administrators", "admin"],
    ],
  });
  t.after(() => cluster[Symbol.asyncDispose]());
  const admin = await cluster.connect({
    tls: { caFile, ...certificates.user("admin") },
    connectTimeoutMs: WAIT_MS_MAX,
  });
  await admin.security.createUser(user, {});
  const { secret } = await admin.security.createToken({ user });

  function connect({ brokers: _, tls, ...options }: Omit<ConnectOptions, "tls"> & { tls: TlsOptions }) {
    return cluster.connect({ ...options, tls: { ...tls, caFile: join(folder, String(tls.caFile)) } });
  }
  return { brokers: cluster.addresses, names: { connect, process: { env: { QUIRE_TOKEN: secret } } } };
}
