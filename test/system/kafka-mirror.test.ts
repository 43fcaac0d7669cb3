/** `quire mirror --source-kafka`. The Kafka listeners of a cluster with TLS and logins take the place of Kafka. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { systemClock } from "../../src/base/system-ports.ts";
import type { Quire } from "../../src/client/index.ts";
import { JoinGroupClient } from "../../src/protocols/kafka/tools/wire-client/generated/join-group.ts";
import { commitGroupOffsets, fetchGroupOffsets } from "../../src/protocols/kafka/tools/wire-client/group-offsets.ts";
import { KafkaCluster as KafkaClient } from "../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import { encodeSubscription } from "../protocols/kafka/listener/consumer-protocol.ts";
import { KafkaCluster } from "../support/kafka-cluster.ts";
import type { ReusedQuireOptions } from "../support/reused-quire.ts";
import type { QuireResult } from "../support/run-quire.ts";
import { SecuredCluster } from "../support/secured-cluster.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";
import { batchAt, offsetsOf, recordsOf } from "./copy-workload.ts";
import { makeLeader } from "./make-leader.ts";

const PASSWORD = "a long password";
const WITH_KAFKA = ["--kafka-listen", "localhost:0"];
let old: SecuredCluster;
let fresh: KafkaCluster;
let source: Quire;
let sourceAddress: string;
let kafka: Record<"source" | "target", KafkaClient>;

before(async () => {
  [old, fresh] = await Promise.all([SecuredCluster.start(WITH_KAFKA), KafkaCluster.start({ brokers: 1 })]);
  source = await old.connect({ tls: old.adminTls });
  await old.untilComplete(source);
  await source.security.createUser("mover", { password: PASSWORD });
  const allowed = { principal: "user:mover", deny: false, operation: "all", name: "*" } as const;
  await source.security.changeRules({
    add: (["topic", "group"] as const).map((resource) => ({ ...allowed, resource })),
  });
  sourceAddress = String(old.logOf(1).find(({ msg }) => msg === "serving")?.["kafkaAddress"]);
  const access = { clientId: "test", timeoutMs: WAIT_MS_MAX, clock: systemClock, login: undefined };
  kafka = {
    source: new KafkaClient({ ...access, brokers: [sourceAddress], tls: old.adminTls }),
    target: new KafkaClient({ ...access, brokers: fresh.addresses, tls: undefined }),
  };
});
after(async () => {
  for (const client of Object.values(kafka)) client.close();
  await Promise.all([old, fresh].map((cluster) => cluster[Symbol.asyncDispose]()));
});

function mirror(line: string, { environment, ...options }: ReusedQuireOptions = {}): Promise<QuireResult> {
  const sides = [
    "--source-kafka",
    sourceAddress,
    "--target-brokers",
    fresh.brokers.addresses.join(),
    "--target-kafka",
    fresh.address(1),
  ];
  const login = { QUIRE_SOURCE_CA_FILE: old.caFile, QUIRE_SOURCE_USER: "mover", QUIRE_SOURCE_PASSWORD: PASSWORD };
  return old.commands.run([...`mirror ${line} --interval 200ms --timeout 1min`.split(" "), ...sides], {
    environment: { ...login, ...environment },
    ...options,
  });
}

test("a move keeps records, gaps, settings, and the offsets of Kafka's groups with their metadata", async () => {
  const orders = source.topic<number>("shop.Orders");
  await orders.create({ partitions: 2, settings: { retentionMs: 86_400_000 } });
  await orders.sendAll([1, 2, 3, 4], { partition: 1, key: () => "k", headers: () => ({ h: "v" }) });
  await orders.trim(1, 1);
  const gaps = await source.copier().writer({ topic: "shop.Orders", partition: 0 }, []);
  await gaps.write({ batches: [batchAt(0, 2), batchAt(7)], nextOffset: 10 });
  const position = { topic: "shop.Orders", partition: 1, offset: 3, metadata: "note" };
  await commitGroupOffsets(kafka.source, "Billing App", [position]);
  const shared = { group: "mailer", configs: [{ name: "share.auto.offset.reset", value: "earliest" }] };
  await (await source.backupCalls()).restoreShareConfigs(shared);
  await source.security.changeRules({
    add: (["describe", "describe-configs"] as const).map((operation) => ({
      principal: "user:mover",
      deny: false,
      operation,
      resource: "cluster",
      name: "",
    })),
  });

  const { code, stdout, stderr } = await mirror("shop.* --once --source-sasl SCRAM-SHA-512");
  assert.equal(code, 0, stderr);
  assert.match(stderr, /not copied: delays, .* use --source-brokers.*not copied: the ACLs of .*mover/s);
  assert.doesNotMatch(stderr, /could not be listed/);
  assert.deepEqual(await (await fresh.quire.backupCalls()).shareConfigs(), [shared]);
  assert.match(stdout, /Copied 6 records .* of 1 group/);
  assert.deepEqual(await recordsOf(fresh.quire, "shop.Orders"), await recordsOf(source, "shop.Orders"));
  const copy = fresh.quire.topic("shop.Orders");
  assert.deepEqual(
    [await copy.offsets("earliest"), await copy.offsets("latest")],
    [await orders.offsets("earliest"), await orders.offsets("latest")],
  );
  assert.equal((await copy.describe()).settings.retentionMs, 86_400_000);
  assert.deepEqual(await fetchGroupOffsets(kafka.target, "Billing App"), [position]);
});

test("delayed and unfinished jobs of a Quire source stay there, unless their options may be dropped", async () => {
  const [delayed, queued, plain] = ["delayed", "queued", "plain"].map((name) => source.topic<number>(`jobs.${name}`));
  assert.ok(delayed && queued && plain);
  for (const topic of [delayed, queued, plain]) await topic.create({ partitions: 1 });
  await queued.queue("workers").create();
  await source.groups().reset("readers", { topics: ["jobs.plain"], to: "earliest" });
  for (const topic of [delayed, queued, plain]) await topic.send(1);
  await delayed.send(2, { delayMs: 86_400_000 });
  const counts = () =>
    Promise.all(
      [delayed, queued, plain].map(async ({ name }) => (await offsetsOf(fresh.quire, name).catch(() => [])).length),
    );

  const refused = await mirror("jobs.* --once");
  assert.match(
    refused.stderr,
    /jobs\.delayed\/0: .*offset 1 has a job that is not due yet.*--source-brokers.*--drop-job-options/,
  );
  assert.match(refused.stderr, /jobs\.queued: .*queue group workers has unfinished jobs/);
  const [copiedDelayed = 0, ...others] = await counts();
  assert.deepEqual([refused.code === 0, copiedDelayed < 2, others], [false, true, [0, 1]]);
  const accepted = await mirror("jobs.* --once --drop-job-options");
  assert.deepEqual([accepted.code, await counts()], [0, [2, 1, 1]]);
});

test("the token of a secured target serves its Kafka listener too", async () => {
  const topic = fresh.quire.topic<number>("back");
  await topic.create();
  await topic.send(1);
  const position = { topic: "back", partition: 0, offset: 1, metadata: "" };
  await commitGroupOffsets(kafka.target, "returning", [position]);
  const { secret } = await source.security.createToken({ user: "mover" });
  const sides = [
    "--source-kafka",
    fresh.address(1),
    "--target-brokers",
    old.addresses.join(),
    "--target-kafka",
    sourceAddress,
  ];
  const environment = { QUIRE_TARGET_CA_FILE: old.caFile, QUIRE_TARGET_TOKEN: secret };
  const { code, stderr } = await old.commands.run(
    [..."mirror back --once --prefix in. --timeout 1min".split(" "), ...sides],
    { environment },
  );
  assert.equal(code, 0, stderr);
  assert.deepEqual(await fetchGroupOffsets(kafka.source, "returning"), [{ ...position, topic: "in.back" }]);
});

test("a running mirror follows new topics and records past the death of a leader, and spares a group with members", async (context) => {
  let messages = "";
  const ended = mirror("live.* --source-sasl SCRAM-SHA-256", {
    onOutput({ stderr }) {
      messages = stderr;
    },
  });
  context.after(() => old.commands.close());
  const live = source.topic<number>("live.a");
  await live.create({ partitions: 3 });
  const sendToAll = (value: number) => Promise.all([0, 1, 2].map((partition) => live.send(value, { partition })));
  const untilCopied = (count: number) =>
    until(
      async () => (await offsetsOf(fresh.quire, "live.a").catch(() => [])).length === count,
      `${count} are copied`,
    ).catch((error: unknown) => assert.fail(`${error}; the mirror says: ${messages}`));
  await sendToAll(0);
  await untilCopied(3);

  await fetchGroupOffsets(kafka.target, "busy");
  const protocols = [{ name: "range", metadata: encodeSubscription({ topics: ["live.a"] }) }];
  const join = {
    groupId: "busy",
    sessionTimeoutMs: 300_000,
    rebalanceTimeoutMs: 300_000,
    protocolType: "consumer",
    protocols,
  };
  assert.equal((await (await fresh.connect()).send(JoinGroupClient, 3, join)).errorCode, 0);
  await commitGroupOffsets(kafka.source, "busy", [{ topic: "live.a", partition: 0, offset: 1 }]);
  await until(() => messages.includes("group busy: has members in the target"), "the mirror tells of the group");
  assert.deepEqual(await fetchGroupOffsets(kafka.target, "busy"), []);

  await old.restartAsProcess(2, WITH_KAFKA);
  await old.untilComplete(source);
  await makeLeader(live, 0, 2);
  await sendToAll(1);
  await untilCopied(6);
  await old.kill(2);
  await sendToAll(2);
  await untilCopied(9);
  old.commands.signal("SIGTERM");
  assert.equal((await ended).code, 0, messages);
});

test("a wrong password is reported, and PLAIN sends none without TLS", async () => {
  const [wrong, open] = await Promise.all([
    mirror("shop.* --once", { environment: { QUIRE_SOURCE_PASSWORD: "wrong" } }),
    mirror("shop.* --once", { environment: { QUIRE_SOURCE_TLS: "false" } }),
  ]);
  assert.match(wrong.stderr, /source: the login at .* with PLAIN failed with SASL_AUTHENTICATION_FAILED/);
  assert.match(open.stderr, /source: with SASL PLAIN the password would cross the network unencrypted/);
  assert.ok(wrong.code !== 0 && open.code !== 0);
});
