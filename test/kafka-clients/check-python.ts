import assert from "node:assert/strict";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { sourceOf } from "./installations.ts";
import { createUser, librdkafkaLogin, MECHANISMS } from "./logins.ts";
import { COMPRESSIONS, type Driver, driverArguments, KEY, nameOf, runPipeline, untilShared } from "./pipeline.ts";
import { testRacks } from "./racks.ts";
import { stageTest } from "./stage.ts";

const driver: Driver = (stage, command, task) =>
  stage.start(nameOf(command, task), ["python3", sourceOf("python/driver.py"), ...driverArguments(command, task)], {
    env: { PYTHONPATH: CLIENT_FOLDER },
  });

const CLASSIC = { "heartbeat.interval.ms": 500 };
const CONSUMER = { "group.protocol": "consumer" };

stageTest(
  "all compressions, eager, cooperative and new groups, and transactions lose nothing and repeat nothing committed while brokers are killed",
  (stage) => {
    const groups = {
      Eager: CLASSIC,
      Cooperative: { ...CLASSIC, "partition.assignment.strategy": "cooperative-sticky" },
      New: CONSUMER,
    };
    return runPipeline(stage, { driver, compressions: COMPRESSIONS, groups });
  },
);

stageTest(
  "a static member of either protocol gets its partitions back after a restart, and the other member notices nothing",
  async (stage) => {
    await stage.createTopics("Input");
    const checks = Object.entries({ Classic: CLASSIC, New: CONSUMER }).map(async ([group, settings]) => {
      const start = (id: string) =>
        driver(stage, "consume", {
          brokers: stage.brokers,
          topic: "Input",
          group,
          settings: { ...settings, "group.instance.id": id },
        });
      const [staying, leaving] = [start("staying"), start("leaving")];
      await untilShared(stage, [staying, leaving]);
      const assignments = staying.events("assigned");
      await leaving.stop();
      await untilShared(stage, [staying, start("leaving")]);
      assert.deepEqual(staying.events("assigned"), assignments);
    });
    await Promise.all(checks);
  },
);

stageTest(
  "a user logs in over TLS with each mechanism, and is refused a topic of others",
  async (stage) => {
    await createUser(stage);
    const task = { brokers: stage.brokers, topic: "Input", key: KEY, compressions: ["none"] };
    for (const mechanism of MECHANISMS) {
      const settings = librdkafkaLogin(stage, mechanism);
      const producer = driver(stage, "produce", { ...task, settings });
      await stage.until("a record is acknowledged", () => producer.events("acked").length > 0);
      await producer.stop();
      const member = driver(stage, "consume", { ...task, group: mechanism, settings });
      const { length } = await stage.read("Input");
      await stage.until("all records are read", () => member.events("read").length === length);
      await member.stop();
    }
    const refused = driver(stage, "produce", { ...task, topic: "Secret", settings: librdkafkaLogin(stage, "PLAIN") });
    await refused.finish(1);
    assert.match(refused.lastOutput, /TOPIC_AUTHORIZATION_FAILED/);
  },
  "logins",
);

testRacks((stage, task, settings) => driver(stage, "consume", { ...task, settings }));
