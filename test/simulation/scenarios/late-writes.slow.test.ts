/** Writes that are under way while their topic is deleted and created again. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Topic } from "../../../src/client/index.ts";
import { append } from "../../../src/server/routing/append.ts";
import { encodeRecords } from "../../../src/server/routing/encode-batch.ts";
import { ownSessionCall } from "../../../src/server/routing/streams/own-session-call.ts";
import { write } from "../../../src/server/routing/streams/write.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { cutOff } from "./cut-off.ts";
import { Scenario, SECOND_MS } from "./scenario.ts";

const call = ownSessionCall();

const records = [{ value: Buffer.from("1"), headers: [] }];

async function recreate(topic: Topic<number>): Promise<void> {
  await topic.delete();
  await topic.create({ partitions: 1, replicas: 2 });
}

const endOf = async (topic: Topic<number>) => (await topic.offsets("latest")).get(0);

test("a broker that knows only the deleted topic relays and forwards nothing into the new one", () =>
  Scenario.run(async (scenario) => {
    const { controller = assert.fail() } = scenario;
    const [near, far] = scenario.brokers.filter((broker) => broker !== controller) as [SimBroker, SimBroker];
    const [routing = assert.fail(), { admin } = assert.fail()] = [far.routing, controller.routing];
    const create = (name: string) =>
      admin.createTopic({ name, replicas: 1, placements: [[near.routing?.view.self ?? assert.fail()]] });
    const soon = { ...call, remainingMs: () => 2 * SECOND_MS };
    const batch = { ...encodeRecords(records, 0), producerId: 0, producerEpoch: 0, baseSequence: 0 };
    const send = (topic: string) => [
      write(routing, topic, records, soon),
      append(routing, { topic, partition: 0, acks: "quorum", batch, records }, soon),
    ];
    for (const name of ["t", "other"]) await create(name);
    await scenario.sleep(SECOND_MS);
    // Opens the connections.
    await Promise.all(send("other"));

    cutOff(scenario, far, [controller]);
    const heal = cutOff(scenario, far, [near]);
    const sent = Promise.allSettled(send("t"));
    await admin.deleteTopic("t");
    const { replicaSetId } = (await create("t")).assignments[0] ?? assert.fail();
    await scenario.until(() => near.replicas?.get(replicaSetId)?.serving);
    heal();
    await sent;
    await scenario.sleep(SECOND_MS);
    assert.equal(near.replicas?.get(replicaSetId)?.highWatermark, 0);
  }));

test("a write that has waited for its turn stays out of a topic with another id", () =>
  Scenario.run(async (scenario, { topic }) => {
    const { topicId } = await topic.describe();
    const turn = () => recreate(topic);
    await assert.rejects(
      write(scenario.controller?.routing ?? assert.fail(), topic.name, records, { ...call, turn }, { topicId }),
      {
        reason: "TOPIC_NOT_FOUND",
      },
    );
  }));

test("a client does not repeat a written batch in the new topic, and its next record arrives", () =>
  Scenario.run(async (scenario, { topic }) => {
    const distant = await scenario.connect();
    await distant.topic.update({ partitions: 2 });
    await distant.topic.send(0, { partition: 1 });
    await distant.topic.transferLeader(0, (await distant.topic.describe()).partitionStates[1]?.leader ?? assert.fail());
    await scenario.sleep(SECOND_MS);
    const { name } = distant.process.machine;
    const links = [...scenario.network.links()].filter(({ to }) => to === name);
    for (const link of links) link.block("all");
    const refused = assert.rejects(distant.topic.send(1, { partition: 0 }), { reason: "WRITE_OUTCOME_UNKNOWN" });
    await scenario.until(async () => (await endOf(topic)) === 1);
    await recreate(topic);
    for (const { machine } of scenario.brokers) scenario.network.resetConnections(name, machine.name);
    for (const link of links) link.unblock();

    await refused;
    await distant.topic.send(2, { partition: 0 });
    assert.equal(await endOf(topic), 1);
  }));
