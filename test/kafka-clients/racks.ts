/** A consumer with `client.rack` reads from the broker in its rack, as the brokers' metrics show. */
import assert from "node:assert/strict";
import { text } from "quiremq";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import type { Program } from "../support/outside-clients/program.ts";
import { rackBytesAt } from "../support/rack-bytes-at.ts";
import { commitProgress, GroupProgress } from "./progress.ts";
import { PARTITIONS, type Stage, stageTest } from "./stage.ts";

const [TOPIC, GROUP] = ["Input", "Near"];
const httpAddresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);

type StartMember = (stage: Stage, task: { brokers: string; topic: string; group: string }, settings: object) => Program;

export function testRacks(startMember: StartMember): void {
  stageTest(
    "a consumer with a rack reads from followers, loses nothing while its follower is killed, and returns to it",
    (stage) => readNearby(stage, startMember),
    "none",
    (nodeId) => ["--rack", `rack-${nodeId}`, "--http-listen", httpAddresses[nodeId - 1] ?? ""],
  );
}

async function readNearby(stage: Stage, startMember: StartMember): Promise<void> {
  await stage.createTopics(TOPIC);
  const task = { brokers: stage.brokers, topic: TOPIC, group: GROUP };
  const member = startMember(stage, task, { "client.rack": "rack-1", "isolation.level": "read_committed" });
  const progress = new GroupProgress(commitProgress(stage, GROUP, TOPIC), () => [member.events("read")]);
  const topic = stage.quire.topic(TOPIC, { serializer: text });
  const sends: Promise<unknown>[] = [];
  const feed = (): void => {
    for (const partition of PARTITIONS) sends.push(topic.send(String(sends.length), { partition }));
  };
  const untilNothingCrosses = () =>
    stage.until("followers serve the consumer, and no read crosses racks", async () => {
      const before = await rackBytesAt(httpAddresses);
      await stage.untilProgress([progress], feed);
      const after = await rackBytesAt(httpAddresses);
      return after.fromFollowers > before.fromFollowers && after.crossed === before.crossed;
    });
  await untilNothingCrosses();
  await stage.killEachBroker([progress], feed);
  await untilNothingCrosses();
  await Promise.all(sends);
  const places = (): Set<string> => new Set(member.events("read").map((numbers) => numbers.join(" ")));
  await stage.until("all records are read", () => places().size >= sends.length);
  const stored = (await stage.read(TOPIC)).map(({ partition, offset, value }) => `${partition} ${offset} ${value}`);
  assert.deepEqual(places(), new Set(stored));
  progress.assertNeverWentBack();
}
