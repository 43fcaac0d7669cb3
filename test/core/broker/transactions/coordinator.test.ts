import assert from "node:assert/strict";
import { test } from "node:test";
import { OpenTransactions } from "../../../../src/core/broker/transactions/participant/open-transactions.ts";
import { refusal } from "../../../support/refusals.ts";
import { clusterWithTopic } from "../../../testing/support.ts";
import { COORDINATOR, orders, ShakenBroker } from "../kafka-transactions/shaken-broker.ts";

const ID = { producerId: 600, epoch: 0 };

async function brokerWithProducer() {
  const broker = new ShakenBroker();
  const answer = broker.dataPlane.transactions.answer.bind(broker.dataPlane.transactions);
  await broker.until(
    answer({ kind: "register", ...COORDINATOR, producerId: ID.producerId, timeoutMs: 100, description: "" }),
  );
  return { broker, answer, participant: broker.replica(orders(0)).replicaSetId };
}

test("transactions keep a producer name from expiring, so that its next instance fences the earlier one", async (context) => {
  const { cluster, topic } = await clusterWithTopic(context, { brokers: 1, settings: { "producers.expireMs": "5s" } });
  const earlier = await cluster.connect({ producer: "billing" });
  for (let second = 0; second < 15; second++) {
    await earlier.transaction((tx) => tx.send(topic, second));
    await cluster.clock.advance("1 second");
  }
  const later = await cluster.connect({ producer: "billing" });
  await later.transaction((tx) => tx.send(topic, 100));

  await assert.rejects(
    earlier.transaction((tx) => tx.send(topic, 101)),
    { reason: "PRODUCER_FENCED" },
  );
});

test("a commit that has waited for the pause of an earlier term does not pass the next pause uncounted", async () => {
  const { broker, answer, participant } = await brokerWithProducer();
  await broker.until(answer({ kind: "pause", ...COORDINATOR, pauseMs: 200 }));
  const commit = answer({ kind: "end", ...COORDINATOR, ...ID, commit: true, participants: [participant] });
  broker.elect(COORDINATOR);
  await broker.until(answer({ kind: "pause", ...COORDINATOR, pauseMs: 5_000 }));

  await refusal("NOT_READY", () => broker.until(commit));
});

test("an offset whose check outlasts the term of its leader is not held for ever", async () => {
  const { broker, answer, participant } = await brokerWithProducer();
  const progress = { group: "billing", memberId: "member", generation: 1, offset: 0 };
  const hold = answer({ kind: "hold-offset", ...orders(0), ...ID, ...progress });
  broker.elect(orders(0));
  broker.groups.own("billing", participant, "member");
  await broker.until(Promise.allSettled([hold]));
  await broker.run(1_000);

  assert.equal(broker.replica(orders(0)).machine.stateOf(OpenTransactions).holderOf("billing"), undefined);
});
