import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError, type Topic } from "quiremq";
import { METADATA_REPLICA_SET } from "../../src/base/ids.ts";
import { Scenario, SECOND_MS } from "../simulation/scenarios/scenario.ts";
import { CheckedLoad } from "./checked-load.ts";

async function valuesOf(topic: Topic<number>): Promise<number[]> {
  const values: number[] = [];
  for await (const record of topic.read({ to: "latest" })) values.push(record.value);
  return values;
}

const followersOf = ({ brokers, leader }: Scenario) => brokers.filter((broker) => broker !== leader);

/** Returns the number of partitions whose leaders use this W, with R=2. */
const partitionsWith = ({ brokers }: Scenario, writeQuorum: number): number =>
  brokers
    .flatMap(({ replicas }) => [...(replicas?.all() ?? [])])
    .filter(({ replicaSetId, serving }) => serving && replicaSetId !== METADATA_REPLICA_SET)
    .filter(({ configuration: { w, r, incoming } }) => w === writeQuorum && r === 2 && incoming === undefined).length;

test("with W=3, no record is acknowledged or read while one of three brokers is down, and service returns with it", () =>
  Scenario.run(
    async (scenario, { topic: patient }) => {
      await patient.send(0);
      const { topic } = await scenario.connect({ deliveryTimeoutMs: 1_500 });
      const [down] = followersOf(scenario);
      down?.process?.die();
      for (const outcome of await Promise.allSettled([1, 2, 3].map((value) => topic.send(value)))) {
        assert.equal(outcome.status, "rejected", "there is no acknowledgement without W replicas");
        assert.ok(
          outcome.reason instanceof QuireError &&
            ["WRITE_OUTCOME_UNKNOWN", "LEADER_UNKNOWN"].includes(outcome.reason.reason),
          String(outcome.reason),
        );
      }
      // A leader that does not reach W replicas steps down, and none that could not commit is elected. So no broker
      // knows the latest offset. A broker waits for a leader until just before the deadline, so its refusal can arrive
      // too late.
      await scenario.until(async () => {
        const read = await valuesOf(topic).catch((error: QuireError) => error);
        if (read instanceof Error)
          assert.ok(["LEADER_UNKNOWN", "QUORUM_UNAVAILABLE", "DEADLINE"].includes(read.reason), String(read));
        else assert.deepEqual(read, [0]);
        return read instanceof Error;
      });
      down?.start();
      await patient.send(4);
      const values = await valuesOf(patient);
      // An unacknowledged record may exist, but only once and in order.
      assert.deepEqual(values, [0, ...[1, 2, 3].filter((value) => values.includes(value)), 4]);
    },
    { writeQuorum: 3, readQuorum: 2 },
  ));

test("changing W from 2 to 3 and back under load loses no acknowledged record", () =>
  Scenario.run(
    async (scenario, { quire, topic }) => {
      const load = new CheckedLoad(quire.topic<Uint8Array>(topic.name), {
        sleep: (ms) => scenario.sleep(ms),
        until: (holds) => scenario.until(holds),
      });
      await load.untilAcknowledged("with W=2");
      for (let round = 0; round < 2; round++) {
        assert.equal((await topic.update({ writeQuorum: 3 })).writeQuorum, 3);
        await scenario.until(() => partitionsWith(scenario, 3) === 4);
        await load.untilAcknowledged("with W=3");
        await topic.update({ writeQuorum: 2 });
        await scenario.until(() => partitionsWith(scenario, 2) === 4);
      }
      await assert.rejects(topic.update({ writeQuorum: 1 }), { reason: "INVALID_QUORUM" });
      // If a partition still used W=3, its records would wait for this broker.
      scenario.brokers[1]?.process?.die();
      await load.untilAcknowledged("by two of three");
      await load.stop();
      await load.check();
    },
    { partitions: 4 },
  ));

test("acks=leader waits only for the leader's disk, acks=none for no disk, and acks=quorum for a quorum", () =>
  Scenario.run(async (scenario, { topic: quorum }) => {
    const [{ topic: leader }, { topic: none }] = [
      await scenario.connect({ acks: "leader" }),
      await scenario.connect({ acks: "none" }),
    ];
    for (const topic of [quorum, leader, none]) await topic.send(0);
    const followers = followersOf(scenario);
    for (const { process } of followers) process?.pause();

    let isAnswered = false;
    const byQuorum = quorum.send(1).finally(() => (isAnswered = true));
    assert.equal((await none.send(2)).offset, -1);
    assert.ok((await leader.send(3)).offset > 0);
    await scenario.sleep(2 * SECOND_MS);
    assert.ok(!isAnswered, "there is no acknowledgement without a quorum");

    for (const { process } of followers) process?.resume();
    assert.ok((await byQuorum).offset > 0);
    assert.ok((await valuesOf(quorum)).includes(1));
  }));
