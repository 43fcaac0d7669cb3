import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { appendFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { kafkaConfig } from "../../../src/protocols/kafka/model/kafka-settings.ts";
import { Workspace } from "../certs/workspace.ts";
import { configOf, fileOf } from "./config-of.ts";

test("a new machine gets the settings of the cluster with its own identity, and a refusal writes nothing", async () => {
  using space = new Workspace();
  assert.match(await space.refusal("broker", "add", "d"), /has no quire.yaml of a broker/);
  await space.succeed("init", "a", "b", "c", "--kafka");
  appendFileSync(fileOf(space, 1), "rack: east\nlog.level: warn\nkafka.advertise: a:19092\n");
  const before = space.contents();
  for (const [words, why] of [
    ["d", /with --rack/],
    ["b --rack west", /already has broker 2/],
    ["localhost", /cannot reach localhost/],
    ["d --rack west --node-id 3", /node id 3 is taken/],
    ["d --rack west --port 65500", /port outside/],
  ] as const) {
    assert.match(await space.refusal("broker", "add", ...words.split(" ")), why);
  }
  assert.deepEqual(space.changedSince(before), []);

  assert.match(
    await space.succeed("broker", "add", "fd00::4", "--rack", "west"),
    /scp -r .*broker-4' '\[fd00::4\]:quire-broker'/,
  );
  const first = configOf(space, 1);
  const added = configOf(space, 4);
  assert.deepEqual(added, {
    ...first,
    ...{ nodeId: 4, rack: "west", peers: [], join: ["a:9801", "b:9801", "c:9801"] },
    ...{ listen: "[::]:9701", advertise: "[fd00::4]:9701", peerListen: "[::]:9801", peerAdvertise: "[fd00::4]:9801" },
    http: { ...first.http, listen: "[::]:9601" },
    kafka: { ...kafkaConfig(first), listen: "[::]:9092", advertise: "[fd00::4]:19092" },
  });
  assert.ok(new X509Certificate(space.read("broker-4/broker.crt")).checkIP("fd00::4"));
  assert.equal(space.read("broker-4/quire.service"), space.read("broker-1/quire.service"));
  assert.equal(parse(space.read("user-admin/profile.yaml")).brokers.at(-1), "[fd00::4]:9701");

  rmSync(join(space.root, "broker-4"), { recursive: true });
  assert.equal(
    JSON.parse(await space.succeed("broker", "add", "e", "--rack", "west", "--json")).nodeId,
    5,
    "a moved folder does not free its id",
  );
});
