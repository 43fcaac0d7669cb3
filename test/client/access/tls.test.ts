/** TLS between the client and servers that answer only what `connect` and `Security.caller` need. */
import assert from "node:assert/strict";
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { inspect, promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { type ConnectOptions, connect, type QuireError } from "../../../src/client/index.ts";
import { resolveOptions } from "../../../src/client/options/connect-options.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { clusterService, securityService } from "../../../src/wire/services.ts";
import { type CertificateFiles, makeCertificates } from "../../support/certificates.ts";
import { until } from "../../support/until.ts";

const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
after(() => rmSync(folder, { recursive: true }));
const own = await makeCertificates(join(folder, "own"), { brokers: [1], users: ["ann", "bob"] });
const foreign = await makeCertificates(join(folder, "foreign"), { brokers: [1] });
const { caFile } = own;
/** A test that waited for this limit would fail. */
const connectTimeoutMs = 600_000;

/** Returns the address. As its user, a caller gets the name in its certificate, its client id and its credential. */
async function serve(
  context: TestContext,
  files: CertificateFiles | undefined,
  { needsCertificate = false } = {},
): Promise<string> {
  const server = new grpc.Server();
  context.after(() => server.forceShutdown());
  server.addService(clusterService, {
    WatchMetadata: (call: grpc.ServerWritableStream<unknown, unknown>) =>
      call.write({ snapshot: { clusterId: "c", featureLevel: 11 } }),
  });
  server.addService(securityService, {
    GetCaller: (call: grpc.ServerUnaryCall<unknown, unknown>, done: grpc.sendUnaryData<unknown>) => {
      const { "quire-client-id": clientId, authorization } = call.metadata.getMap();
      done(null, {
        user: [call.getAuthContext().sslPeerCertificate?.subject.CN, clientId, authorization].join(" ").trim(),
      });
    },
  });
  const pairs = files && [{ cert_chain: readFileSync(files.certFile), private_key: readFileSync(files.keyFile) }];
  const credentials = pairs
    ? grpc.ServerCredentials.createSsl(readFileSync(caFile), pairs, needsCertificate)
    : grpc.ServerCredentials.createInsecure();
  return `127.0.0.1:${await promisify(server.bindAsync.bind(server))("127.0.0.1:0", credentials)}`;
}

async function userOf(options: ConnectOptions): Promise<string> {
  await using quire = await connect({ connectTimeoutMs, clientId: "app", ...options });
  return (await quire.security.caller()).user;
}

test("each failure of TLS ends connect at once, and names its problem", { timeout: 60_000 }, async (context) => {
  const claims: readonly (readonly [problem: string, address: string, remedy: RegExp])[] = [
    ["unknown-authority", await serve(context, foreign.broker(1)), /set caFile/],
    [
      "wrong-host-name",
      await serve(context, await own.issue({ broker: 1, hosts: ["other.example"] })),
      /or set serverName/,
    ],
    ["expired", await serve(context, await own.issue({ broker: 1, expiresInMs: -60_000 })), /renew it/],
    [
      "client-certificate-refused",
      await serve(context, own.broker(1), { needsCertificate: true }),
      /set certFile and keyFile/,
    ],
    ["not-tls", await serve(context, undefined), /does not use TLS/],
  ];
  for (const [problem, address, message] of claims) {
    await assert.rejects(userOf({ brokers: [address], tls: { caFile } }), {
      reason: "TLS_FAILED",
      retry: "never",
      details: { address, problem },
      message,
    });
  }
  assert.equal(
    await userOf({ brokers: [claims[1]?.[1] ?? ""], tls: { ca: readFileSync(caFile), serverName: "other.example" } }),
    "app",
  );
});

test("a broker with a bad certificate is skipped like an unreachable one", async (context) => {
  const brokers = [await serve(context, foreign.broker(1)), await serve(context, own.broker(1))];
  assert.equal(await userOf({ brokers, tls: { caFile }, token: "secret\n" }), "app Bearer secret");
});

test("clients of one process keep their own certificates, also with a listener for quotas", async (context) => {
  const brokers = [await serve(context, own.broker(1), { needsCertificate: true })];
  const users = ["ann", "bob"].map((name) =>
    userOf({ brokers, tls: { caFile, ...own.user(name) }, onThrottle: () => {} }),
  );
  assert.deepEqual(await Promise.all(users), ["ann app", "bob app"]);
});

test("a new connection reads the files again", async (context) => {
  const changing = join(folder, "changing.crt");
  copyFileSync(foreign.caFile, changing);
  const warnings: string[] = [];
  const logger = {
    debug() {},
    info() {},
    warn: (_: object, message: string) => warnings.push(message),
    error() {},
    child: () => logger,
  };
  // Nothing listens at the second address, so the first failure is not final.
  const user = userOf({
    brokers: [await serve(context, own.broker(1)), `127.0.0.1:${(await freePorts(1))[0]}`],
    tls: { caFile: changing },
    logger,
  });
  await until(() => warnings.length > 0, "the warning");
  copyFileSync(caFile, changing);
  assert.equal(await user, "app");
  assert.deepEqual(warnings, ["TLS with a broker has failed"]);
});

test("a secret needs TLS or allowPlaintext", async (context) => {
  const brokers = [await serve(context, undefined)];
  await assert.rejects(userOf({ brokers, token: () => assert.fail("the secret is not needed") }), {
    reason: "ENCRYPTION_REQUIRED",
  });
  assert.equal(
    await userOf({ brokers, user: "ann", password: "pässword", allowPlaintext: true }),
    `app Basic ${Buffer.from("ann:pässword").toString("base64")}`,
  );
  await using quire = await connect({ brokers });
  await assert.rejects(quire.security.createUser("ann", { password: "password" }), { reason: "ENCRYPTION_REQUIRED" });
  await assert.rejects(quire.security.createToken(), { reason: "ENCRYPTION_REQUIRED" });
});

test("wrong options are refused with a remedy, and no secret is shown", () => {
  const key = readFileSync(own.user("ann").keyFile, "utf8");
  const shown = (value: unknown): string => inspect(value, { depth: null, showHidden: true, getters: true });
  const claims: readonly (readonly [Partial<ConnectOptions>, RegExp])[] = [
    [{ password: "hunter2" }, /password needs user/],
    [{ user: "ann", token: "hunter2" }, /user needs a password/],
    [{ token: "hunter2", jwt: "hunter2" }, /use one of them/],
    [{ token: "Bearer hunter2" }, /visible ASCII/],
    [{ brokers: ["ann:hunter2@localhost:1"] }, /without credentials/],
    [{ tls: { ca: caFile } }, /for a path, use caFile/],
    [{ tls: { caFile: join(folder, "missing") } }, /cannot be read \(ENOENT\)/],
    [{ tls: { certFile: own.user("ann").certFile } }, /set both/],
    [{ tls: { certFile: own.user("ann").certFile, keyFile: key } }, /must be a path/],
    [{ tls: { certFile: own.user("bob").certFile, key } }, /must belong together/],
  ];
  const secrets = /hunter2|aHVudGVy|PRIVATE KEY/;
  for (const [options, message] of claims) {
    const isRefusal = (error: QuireError): boolean =>
      error.reason === "INVALID_SETTING" && message.test(error.message) && !secrets.test(shown(error));
    assert.throws(
      () => resolveOptions({ brokers: ["localhost:1"], tls: true, ...options }),
      isRefusal,
      String(message),
    );
  }
  assert.doesNotMatch(
    shown(
      resolveOptions({
        brokers: ["localhost:1"],
        tls: { certFile: own.user("ann").certFile, key },
        user: "an",
        password: "hunter2",
      }),
    ),
    secrets,
  );
});
