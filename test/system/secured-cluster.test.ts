import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import type { Quire, Topic } from "../../src/client/index.ts";
import { NODE_IDS, SecuredCluster } from "../support/secured-cluster.ts";
import { CheckedLoad } from "./checked-load.ts";
import { makeLeader } from "./make-leader.ts";
import { until } from "./test-cluster.ts";

/** For a longer run: `FAULT_ROUNDS=60 npm test -- secured-cluster`. */
const ROUNDS = Number(process.env["FAULT_ROUNDS"] ?? (process.env["TEST_THOROUGH"] === "1" ? 4 : 2));
/** The arguments of `quire certs` that replace every key, in their order. */
const ROTATIONS: readonly (readonly string[])[] = [
  ["renew", "--new-key"],
  ["replace-authority", "add"],
  ["replace-authority", "switch", "--new-key"],
  ["replace-authority", "retire"],
];
/** Even a short run passes through all rotations. */
const ROTATIONS_PER_ROUND = Math.ceil(ROTATIONS.length / ROUNDS);

let cluster: SecuredCluster;
let admin: Quire;

before(async () => {
  cluster = await SecuredCluster.start();
  admin = await cluster.connect({ tls: cluster.adminTls });
  await cluster.untilComplete(admin);
});
after(() => cluster[Symbol.asyncDispose]());

test("in the cluster that quire init has written, the administrator creates a user who produces and consumes", async () => {
  const [status] = await Promise.all([
    cluster.succeed(["cluster", "status", "--wait"]),
    cluster.succeed(["topic", "create", "orders"]),
    cluster.succeed(["user", "create", "billing"], { input: "a long password\n" }),
  ]);
  assert.doesNotMatch(status, /Warning/);
  await cluster.succeed(["rule", "allow", "billing", "read,write", "--topic", "orders"]);

  const connection = ["--brokers", cluster.addresses.join(","), "--ca-file", cluster.caFile];
  const environment = { QUIRE_USER: "billing", QUIRE_PASSWORD: "a long password" };
  await cluster.succeed(["produce", "orders", ...connection], { environment, input: "one\ntwo\n" });
  const [consumed, forbidden, anonymous] = await Promise.all([
    cluster.succeed(["consume", "orders", "--from", "earliest", "--count", "2", ...connection], { environment }),
    cluster.quire(["topic", "delete", "orders", "--json", ...connection], { environment }),
    cluster.quire(["topic", "list", "--json", ...connection], { environment: {} }),
  ]);
  assert.deepEqual(consumed.trim().split("\n").sort(), ["one", "two"]);
  assert.match(forbidden.stderr, /PERMISSION_DENIED/);
  assert.match(anonymous.stderr, /CREDENTIALS_REQUIRED/);
  await until("the audit log has the refusal", () =>
    cluster.audited().some(({ event, user }) => event === "denied" && user === "billing"),
  );
});

/** A user with a password that can be rotated, and a topic of the same name that it may use. */
async function rotatingUser(user: string): Promise<{ topic: Topic<Uint8Array>; rotatePassword: () => Promise<void> }> {
  let generation = 0;
  const passwordOf = (number: number): string => `password number ${number}`;
  await admin.topic(user).create({ partitions: 2, replicas: 3 });
  await admin.security.createUser(user, { password: passwordOf(generation) });
  const allowAll = (resource: "topic" | "group") =>
    ({ principal: `user:${user}`, operation: "all", resource, name: user }) as const;
  await admin.security.changeRules({ add: [allowAll("topic"), allowAll("group")] });
  const quire = await cluster.connect({
    tls: { caFile: cluster.caFile },
    user,
    password: () => passwordOf(generation),
    deliveryTimeoutMs: 60_000,
  });
  async function rotatePassword(): Promise<void> {
    await admin.security.updateUser(user, { password: passwordOf(generation + 1), keepOldPasswordMs: 600_000 });
    generation += 1;
  }
  return { topic: quire.topic<Uint8Array>(user), rotatePassword };
}

/** Consumes a topic in a group of the same name, and notes which records have arrived. */
async function consumeAll(topic: Topic<Uint8Array>) {
  const seen = new Set<string>();
  const consumer = await topic.consume(topic.name, ({ partition, offset }) => void seen.add(`${partition}:${offset}`), {
    from: "earliest",
  });
  return {
    untilSeen: (count: number) => until("the consumer has every acknowledged record", () => seen.size >= count),
    [Symbol.asyncDispose]: () => consumer.close(),
  };
}

/** Runs `quire certs`, and waits until each running broker has loaded the changed files. */
async function rotateCertificates(args: readonly string[]): Promise<void> {
  const loadsOf = (nodeId: number): number =>
    cluster.logOf(nodeId).filter(({ msg }) => String(msg).startsWith("loaded the changed TLS files")).length;
  const running = NODE_IDS.filter((nodeId) => cluster.isRunning(nodeId)).map((nodeId) => ({
    nodeId,
    loads: loadsOf(nodeId),
  }));
  await cluster.succeed(["certs", ...args, "--folder", cluster.folder]);
  await until(`the brokers load the files of ${args.join(" ")}`, () =>
    running.every(({ nodeId, loads }) => loadsOf(nodeId) > loads),
  );
}

const TCP_TABLES = ["/proc/net/tcp", "/proc/net/tcp6"].filter((path) => existsSync(path));
const ESTABLISHED = "01";

/**
 * Returns the connections that the brokers have accepted from clients and from each other, as the kernel lists them.
 */
function connections(): string[] {
  const ports = NODE_IDS.flatMap((nodeId) => [cluster.portsOf(nodeId).client, cluster.portsOf(nodeId).peer]);
  return TCP_TABLES.flatMap((path) => readFileSync(path, "utf8").split("\n")).flatMap((line) => {
    const [, local = "", remote, state] = line.trim().split(/\s+/);
    const port = Number.parseInt(local.split(":")[1] ?? "", 16);
    return state === ESTABLISHED && ports.includes(port) ? [`${remote} to port ${port}`] : [];
  });
}

test("a rotation of the password, all keys and the authority closes no connection", {
  skip: TCP_TABLES.length === 0 && "this is not Linux",
}, async () => {
  const { topic, rotatePassword } = await rotatingUser("steady");
  await using load = new CheckedLoad(topic);
  await using consumer = await consumeAll(topic);
  await load.untilAcknowledged("before the rotation");
  await consumer.untilSeen(load.acknowledged);
  const open = connections();
  assert.ok(open.length > 6, "clients are connected, and each broker to both others");

  await rotatePassword();
  for (const rotation of ROTATIONS) {
    await rotateCertificates(rotation);
    await load.untilAcknowledged(`after ${rotation.join(" ")}`);
  }
  // The kernel may skip a line if its table changes during a read, but a closed connection never returns.
  await until("all earlier connections are open", () => open.every((connection) => connections().includes(connection)));
  await load.stop();
  await consumer.untilSeen(load.acknowledged);
  await load.check();
  const refusals = cluster.audited().filter(({ event, user }) => event === "login-refused" && user === "steady");
  assert.deepEqual(refusals, []);
});

test("nothing acknowledged is lost while brokers are killed, and passwords, keys and the authority are rotated", async () => {
  const { topic, rotatePassword } = await rotatingUser("shaken");
  await using load = new CheckedLoad(topic);
  await using consumer = await consumeAll(topic);
  for (let round = 0; round < ROUNDS; round++) {
    const nodeId = (round % NODE_IDS.length) + 1;
    await cluster.restartAsProcess(nodeId);
    await makeLeader(admin.topic(topic.name), 0, nodeId);
    await load.untilAcknowledged(`before round ${round}`);
    await cluster.kill(nodeId);
    for (let step = round * ROTATIONS_PER_ROUND; step < (round + 1) * ROTATIONS_PER_ROUND; step++) {
      await Promise.all([rotatePassword(), rotateCertificates(ROTATIONS[step % ROTATIONS.length] ?? [])]);
    }
    await cluster.restart(nodeId);
    await cluster.untilComplete(admin);
  }
  await load.untilAcknowledged("after the last round");
  await load.stop();
  await consumer.untilSeen(load.acknowledged);
  await load.check();
});
