import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { credentials } from "@grpc/grpc-js";
import { noOpMetrics, silentLogger } from "../../src/base/ports.ts";
import { type RunningBroker, startBroker } from "../../src/node/broker.ts";
import { resolve } from "../../src/node/settings.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { type CertificateFiles, makeCertificates } from "../support/certificates.ts";
import { refusal } from "../support/refusals.ts";
import { Stubs, until } from "../support/stubs.ts";

test("over real TLS, a certificate logs in only while its user exists, and each wrong one is refused with its reason", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  const clients: Stubs[] = [];
  let broker: RunningBroker | undefined;
  context.after(async () => {
    for (const stubs of clients) stubs.close();
    await broker?.stop();
    rmSync(folder, { recursive: true });
  });
  const ours = await makeCertificates(join(folder, "ours"), { brokers: [1], users: ["admin", "alice"] });
  const foreign = await makeCertificates(join(folder, "foreign"), { users: ["admin"] });
  const [port, peerPort] = await freePorts(2);
  const flags = {
    ...{
      "data-folder": join(folder, "data"),
      "disk-reserve-bytes": 0,
      listen: `127.0.0.1:${port}`,
      "peer-listen": `127.0.0.1:${peerPort}`,
    },
    ...{
      "tls-cert-file": ours.broker(1).certFile,
      "tls-key-file": ours.broker(1).keyFile,
      "tls-ca-file": ours.caFile,
      "tls-client-ca-file": ours.caFile,
    },
    ...{ "auth-mode": "required", "auth-administrators": "admin" },
  };
  broker = await startBroker(resolve({ flags }).config, { logger: silentLogger, metrics: noOpMetrics });
  const holderOf = (files?: CertificateFiles): Stubs => {
    const tls = credentials.createSsl(
      readFileSync(ours.caFile),
      files && readFileSync(files.keyFile),
      files && readFileSync(files.certFile),
    );
    const stubs = new Stubs(`127.0.0.1:${port}`, { "grpc.ssl_target_name_override": "localhost" }, tls);
    clients.push(stubs);
    return stubs;
  };
  const whoIs = async (stubs: Stubs, metadata = {}): Promise<string> =>
    (await stubs.ask("SecurityService.GetCaller", {}, { metadata })).user;
  const [admin, alice] = [holderOf(ours.user("admin")), holderOf(ours.user("alice"))];
  await until(() => admin.ask("SecurityService.SetUser", { name: "bob" }).then(Boolean, () => false));

  await refusal("CREDENTIALS_REQUIRED", () => whoIs(holderOf()));
  await refusal("CREDENTIALS_REFUSED", () => whoIs(holderOf(foreign.user("admin"))));
  await refusal("CREDENTIALS_REFUSED", () => whoIs(holderOf(ours.broker(1))));
  await refusal("CREDENTIALS_EXPIRED", async () =>
    whoIs(holderOf(await ours.issue({ user: "admin", expiresInMs: -60_000 }))),
  );
  await refusal("CREDENTIALS_REFUSED", () => whoIs(alice));

  await admin.ask("SecurityService.SetUser", { name: "alice", password: "her secret" });
  assert.equal(await whoIs(alice), "alice");
  assert.equal(await whoIs(admin, { authorization: `Basic ${btoa("alice:her secret")}` }), "alice");
  const stream = alice.open("ClusterService.WatchMetadata", {});
  await stream.next();
  await admin.ask("SecurityService.DeleteUser", { name: "alice" });
  await stream.endsWith("CREDENTIALS_REFUSED");
});
