/** What every protocol promises. See README.md. */
import assert from "node:assert/strict";
import { get } from "node:https";
import { after, before, mock, test } from "node:test";
import { KIB, limits, MIB } from "../../../../src/base/limits.ts";
import { LoginThrottle } from "../../../../src/server/security/logins/login-throttle.ts";
import { BALANCER, ContractCluster } from "../../../support/contract-cluster.ts";
import { until } from "../../../support/until.ts";
import { binaryHeader, TEXT_HEADER } from "../../../wire/proxy/headers.ts";
import type { Driver, Subscription } from "./driver.ts";
import { drivers } from "./drivers.ts";
import { grpcCallsDriver } from "./grpc-drivers.ts";
import { rocketmqDriver } from "./rocketmq-driver.ts";
import { type Outcome, outcomeOf, Scene } from "./scene.ts";

const LARGE = "x".repeat(MIB - KIB);
/** One record that takes a minute of the quota. The next one therefore waits until the claim removes the quota. */
const BYTES_PER_SECOND = KIB;
const COSTLY = "x".repeat(60 * BYTES_PER_SECOND);
/** A client that never reads asks for this many large records. */
const GREED = 24;
/** The number of them that may wait for it, in the broker and in the kernel's buffers. */
const WAITING_MAX = 16;
/** After this time, Kubernetes kills a broker that stops. */
const STOP_MS_MAX = 30_000;

let cluster: ContractCluster;
before(async () => {
  cluster = await ContractCluster.start();
});
after(() => cluster?.[Symbol.asyncDispose]());

function claim(
  text: string,
  check: (scene: Scene, driver: Driver) => Promise<void>,
  { skip = false, ...options }: Parameters<typeof Scene.create>[2] & { readonly skip?: string | false } = {},
): void {
  for (const driver of drivers) {
    test(`${driver.name}: ${text}`, { skip }, async () => {
      await using scene = await Scene.create(cluster, driver, options);
      await check(scene, driver);
    });
  }
}

function assertOneOf(outcome: Outcome, ...allowed: readonly Outcome[]): void {
  assert.ok(allowed.includes(outcome), `the outcome is ${outcome}; it must be ${allowed.join(" or ")}`);
}

/** Returns a function that tells whether `work` has ended. */
function watch(work: Promise<unknown>): () => boolean {
  let hasEnded = false;
  const end = (): void => {
    hasEnded = true;
  };
  work.then(end, end);
  return () => hasEnded;
}

/** Reads until the subscription ends, or has delivered `countMax` records. */
async function countRecords(subscription: Subscription, countMax: number): Promise<number> {
  let count = 0;
  while (count < countMax && (await outcomeOf(subscription.next())) === "done") count += 1;
  return count;
}

const auditedIn = ({ nodeId }: Pick<Scene, "nodeId">, fields: Readonly<Record<string, unknown>>): number =>
  cluster
    .audited(nodeId)
    .filter((line) =>
      Object.entries(fields).every(([name, value]) =>
        value instanceof RegExp ? value.test(String(line[name])) : line[name] === value,
      ),
    ).length;

claim("a client without credentials can neither write nor read", async (scene) => {
  assertOneOf(await scene.attempt(undefined, (client) => client.write("a")), "unauthenticated", "closed");
  assertOneOf(await scene.attempt(undefined, (client) => client.subscribe()), "unauthenticated", "closed");
  assert.deepEqual(await scene.stored(), []);
});

claim("a topic lists its writer and its reader", async (scene, { protocol }) => {
  const client = await scene.connect(scene.user.credentials);
  const subscription = await client.subscribe();
  await client.write("a");
  await subscription.next();
  const look = () => cluster.admin.statistics().traffic(scene.topic);
  await until(async () => (await look()).readers.some((reader) => reader.protocol === protocol));
  assert.deepEqual(
    (await look()).writers.map((writer) => [writer.protocol, writer.user]),
    [[protocol, scene.user.name]],
  );
});

test("a user who may only describe a topic sees neither its clients nor its queue group", async () => {
  await using scene = await Scene.create(cluster, rocketmqDriver);
  const client = await scene.connect(scene.user.credentials);
  const subscription = await client.subscribe();
  await client.write("a");
  await subscription.next();
  await until(async () => (await cluster.admin.statistics().traffic(scene.topic)).readers.length > 0);
  const { security } = cluster.admin;
  const user = `guest-${scene.topic}`;
  await security.createUser(user);
  await security.changeRules({
    add: [{ principal: `user:${user}`, operation: "describe", resource: "topic", name: scene.topic }],
  });
  const { secret: token } = await security.createToken({ user });
  await using guest = await cluster.brokers.connect({ tls: { ca: cluster.ca }, token });
  const seen = await guest.statistics().traffic(scene.topic);
  assert.deepEqual([seen.writers, seen.readers, seen.hidesClients], [[], [], true]);
});

claim("a client with a wrong token is told so, and can neither write nor read", async (scene) => {
  const { token } = scene.user.credentials;
  const wrong = {
    token: `${token.slice(0, -8)}${[...token.slice(-8)].map((letter) => (letter === "a" ? "b" : "a")).join("")}`,
  };
  assert.equal(await scene.attempt(wrong, (client) => client.write("a")), "unauthenticated");
  assert.equal(await scene.attempt(wrong, (client) => client.subscribe()), "unauthenticated");
  assert.deepEqual(await scene.stored(), []);
});

claim(
  "a failed login and a denial are in the audit log, without a secret",
  async (scene, { objects, usesAccessKeys }) => {
    const { name: user, tokenId, credentials } = scene.user;
    const password = "not the password";
    assert.equal(
      await scene.attempt(usesAccessKeys ? { token: `${tokenId} ${password}` } : { user, password }, (client) =>
        client.write("a"),
      ),
      "unauthenticated",
    );
    await until(() => auditedIn(scene, { event: "login-refused", user }) === 1);

    const refusals = auditedIn(scene, { event: "login-refused" });
    await scene.attempt(undefined, (client) => client.write("a"));
    await until(
      () => auditedIn(scene, { event: "login-refused" }) > refusals,
      "a request without credentials is audited",
    );

    await scene.withdrawRules();
    await scene.attempt(credentials, (client) => client.write("a"));
    for (const operation of ["read", "write"] as const) {
      const name = objects?.permissionOf(operation, scene.topic)?.name ?? scene.topic;
      // A read may be denied for a further group of the topic.
      await until(
        () => auditedIn(scene, { event: "denied", user, operation, name: new RegExp(`^${name}(-\\d+)?$`) }) > 0,
      );
    }
    const log = JSON.stringify(cluster.audited(scene.nodeId));
    assert.ok(!log.includes(password) && !log.includes(credentials.token.slice(-20)));
  },
);

const ON_LINUX = { skip: process.platform !== "linux" && `only Linux has the address ${BALANCER}` };
const PROXIED = [
  { host: "192.0.2.7", header: TEXT_HEADER },
  { host: "192.0.2.8", header: binaryHeader(0x21, 0x11, "c0000208 c0000201 1234 075b") },
];

/** Makes a wrong and a valid login with each version of the PROXY protocol. */
async function checkProxied(
  { nodeId, user }: Pick<Scene, "nodeId" | "user">,
  logIn: (header: Buffer, isValid: boolean) => Promise<Outcome>,
): Promise<void> {
  for (const { host, header } of PROXIED) {
    const checks = mock.method(LoginThrottle.prototype, "hold");
    const refusal = await logIn(header, false).finally(() => checks.mock.restore());
    assert.equal(refusal, "unauthenticated");
    assert.deepEqual([...new Set(checks.mock.calls.map((call) => call.arguments[0].source))], [host]);
    assert.equal(await logIn(header, true), "done");
    for (const event of ["login-refused", "login"])
      await until(() => auditedIn({ nodeId }, { event, user: user.name, address: `${host}:4660` }) > 0, event);
  }
}

claim(
  "behind a load balancer, login delays and the audit log use the address of the client",
  async (scene, { usesAccessKeys }) => {
    const { name: user, tokenId, credentials } = scene.user;
    const wrong = usesAccessKeys ? { token: `${tokenId} wrong` } : { user, password: "wrong" };
    await checkProxied(scene, async (header, isValid) => {
      const connecting = scene.connect(isValid ? credentials : wrong, await scene.balancerWith(header));
      return await outcomeOf(connecting.then((client) => client.write("a")));
    });
    assert.deepEqual(await scene.stored(), ["a", "a"]);
  },
  ON_LINUX,
);

test("management ports: behind a load balancer, they use the address of the client too", ON_LINUX, async () => {
  for (const { path, port } of cluster.managementPorts) {
    await using scene = await Scene.create(cluster, grpcCallsDriver, { through: 1 });
    await checkProxied(scene, async (header, isValid) => {
      const url = `https://${await scene.balancerWith(header, port)}${path}whoami`;
      const auth = `${scene.user.name}:${isValid ? scene.user.apiToken : "wrong"}`;
      return await new Promise((resolve, reject) => {
        get(url, { ca: cluster.ca, agent: false, auth }, (response) =>
          resolve(response.resume().statusCode === 401 ? "unauthenticated" : "done"),
        ).on("error", reject);
      });
    });
  }
});

claim("a revoked token ends a waiting read, and is refused on open and new connections", async (scene) => {
  const { name, tokenId, credentials } = scene.user;
  const [writer, reader] = [await scene.connect(credentials), await scene.connect(credentials)];
  const subscription = await reader.subscribe();
  await writer.write("before");
  assert.equal(await subscription.next(), "before");
  const waiting = outcomeOf(subscription.next());

  await cluster.admin.security.deleteToken(tokenId, { user: name });
  assertOneOf(await waiting, "unauthenticated", "closed");
  assertOneOf(await outcomeOf(writer.write("after")), "unauthenticated", "closed");
  assert.equal(await scene.attempt(credentials, (client) => client.write("after")), "unauthenticated");
  assert.deepEqual(await scene.stored(), ["before"]);
});

claim("a withdrawn rule stops the writes of an open connection, and a read in progress", async (scene) => {
  const [writer, reader] = [await scene.connect(scene.user.credentials), await scene.connect(scene.user.credentials)];
  const subscription = await reader.subscribe();
  await writer.write("before");
  assert.equal(await subscription.next(), "before");
  const waiting = outcomeOf(subscription.next());

  await scene.withdrawRules();
  assert.equal(await outcomeOf(writer.write("denied")), "denied");
  const other = await scene.connect(scene.bystander.credentials);
  const witness = subscription.finish && (await other.subscribe());
  await other.write("secret");
  // A broker passes a message to all its MQTT subscribers at once.
  await witness?.next();
  await subscription.finish?.();
  assert.equal(await waiting, witness === undefined ? "denied" : "closed");
  assert.deepEqual(await scene.stored(), ["before", "secret"]);
});

claim(
  "a quota delays the writes of its user and of nobody else, and loses none",
  async (scene) => {
    const [limited, other] = [
      await scene.connect(scene.user.credentials),
      await scene.connect(scene.bystander.credentials),
    ];
    await limited.write(COSTLY);
    const delayed = limited.write("delayed");
    const hasEnded = watch(delayed);
    for (const value of [COSTLY, COSTLY, "other"]) await other.write(value);
    assert.equal(hasEnded(), false);

    await cluster.admin.security.deleteQuota({ user: scene.user.name });
    await delayed;
    assert.deepEqual(await scene.stored(), [COSTLY, COSTLY, COSTLY, "other", "delayed"]);
  },
  { quota: { bytesInPerSecond: BYTES_PER_SECOND } },
);

claim(
  "a quota delays the reads of its user and of nobody else, and loses none",
  async (scene) => {
    const subscribe = async ({ credentials } = scene.bystander) => await (await scene.connect(credentials)).subscribe();
    const [limited, other, writer] = [
      await subscribe(scene.user),
      await subscribe(),
      await scene.connect(scene.bystander.credentials),
    ];
    await writer.write(COSTLY);
    assert.deepEqual([await limited.next(), await other.next()], [COSTLY, COSTLY]);
    const delayed = limited.next();
    const hasEnded = watch(delayed);
    for (const value of ["a", "b", "c"]) {
      await writer.write(value);
      assert.equal(await other.next(), value);
    }
    assert.equal(hasEnded(), false);

    await cluster.admin.security.deleteQuota({ user: scene.user.name });
    assert.deepEqual([await delayed, await limited.next(), await limited.next()], ["a", "b", "c"]);
  },
  { quota: { bytesOutPerSecond: BYTES_PER_SECOND } },
);

claim("an oversized record or request is refused, and the largest records of others are written", async (scene) => {
  const other = await scene.connect(scene.bystander.credentials);
  const attempt = (bytes: number) => scene.attempt(scene.user.credentials, (client) => client.write("x".repeat(bytes)));
  assert.equal(await attempt(limits.recordBytes + 1), "too-large");
  assertOneOf(await attempt(limits.requestBytes + 1), "too-large", "closed");
  await other.write(LARGE);
  assert.deepEqual(await scene.stored(), [LARGE]);
});

claim("half a request holds up nobody, and is discarded with its connection", async (scene) => {
  const { client, proxy } = await scene.connectThroughProxy();
  await client.write("whole");
  const cut = proxy.passOnly(LARGE.length / 2);
  const half = outcomeOf(client.write(LARGE));
  await cut;
  await (await scene.connect(scene.bystander.credentials)).write(LARGE);

  proxy.kill();
  assert.equal(await half, "closed");
  assert.deepEqual(await scene.stored(), ["whole", LARGE]);
});

claim(
  "a client that never reads holds up nobody, and only a part of what it asks for waits in memory",
  async (scene) => {
    const { client, proxy } = await scene.connectThroughProxy();
    const greedy = await client.subscribeGreedily(GREED);
    proxy.holdAnswers();
    const other = await (await scene.connect(scene.bystander.credentials)).subscribe();
    const writer = await scene.connect(scene.bystander.credentials);
    for (let written = 0; written < GREED; written += 1) await Promise.all([writer.write(LARGE), other.next()]);

    // From now on, the client can get only the records that the broker has already tried to send.
    await scene.withdrawRules();
    proxy.restore();
    await greedy.finish?.();
    const waited = await countRecords(greedy, GREED);
    assert.ok(waited > 0 && waited <= WAITING_MAX, `${waited} of ${GREED} MiB have waited for the client`);
  },
);

// All drivers share this claim, because a stop waits for clients that do not answer. It is the last one, because the
// broker stays down.
test("a broker that stops answers or ends all requests, keeps what it has confirmed, and does not wait for a client that never reads", async () => {
  const through = 3;
  const scenes = await Promise.all(
    drivers.map(async (driver) => ({ driver, scene: await Scene.create(cluster, driver, { through }) })),
  );
  const beginnings = scenes.map(async ({ driver, scene }) => ({ driver, ...(await beginRequests(scene)) }));
  try {
    const begun = await Promise.all(beginnings);
    const writes = begun.map(({ keepWriting }) => keepWriting());
    const startMs = performance.now();
    await cluster.brokers.broker(through).stop();
    const stopMs = Math.round(performance.now() - startMs);
    assert.ok(stopMs < STOP_MS_MAX, `the stop took ${stopMs} ms`);
    for (const [at, { driver, scene, read }] of begun.entries()) {
      const { confirmed, outcome } = await (writes[at] ?? assert.fail());
      for (const ended of [outcome, await read]) assertOneOf(ended, "unavailable", "closed");
      // The last write may be stored without a confirmation.
      assert.deepEqual((await scene.stored()).slice(1, 1 + confirmed.length), confirmed, driver.name);
    }
  } finally {
    // After a failure, an open proxy would keep the process alive.
    await Promise.allSettled(beginnings);
    await Promise.all(scenes.map(({ scene }) => scene[Symbol.asyncDispose]()));
  }
});

/**
 * Starts a client that reads until it is refused, and one that never reads. Prepares one that writes until it is
 * refused.
 */
async function beginRequests(scene: Scene) {
  const { client, proxy } = await scene.connectThroughProxy();
  await client.subscribeGreedily(GREED);
  proxy.holdAnswers();
  const subscription = await (await scene.connect(scene.user.credentials)).subscribe();
  const writer = await scene.connect(scene.user.credentials);
  await writer.write(LARGE);
  async function keepReading(): Promise<never> {
    for (;;) await subscription.next();
  }
  async function keepWriting(): Promise<{ confirmed: string[]; outcome: Outcome }> {
    for (const confirmed: string[] = []; ; confirmed.push(String(confirmed.length))) {
      const outcome = await outcomeOf(writer.write(String(confirmed.length)));
      if (outcome !== "done") return { confirmed, outcome };
    }
  }
  return { scene, read: outcomeOf(keepReading()), keepWriting };
}
