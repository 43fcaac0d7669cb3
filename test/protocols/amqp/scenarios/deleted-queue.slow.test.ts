/** Messages whose writes wait while their queue is deleted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Topology } from "../../../../src/protocols/amqp/service/topology-port.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { at, messageTo, queueSpec } from "../support/specs.ts";
import { call, ScenarioQueue } from "./stored-queue-support.ts";

const by = { call, connection: undefined };
const ALWAYS = { ifUnused: false, ifEmpty: false };
const MESSAGES = [{ message: messageTo("", "q"), delayMs: 0 }];

const topologyOf = ({ routing }: SimBroker): Topology => routing?.amqp.topology ?? assert.fail("the broker runs");

/** The publisher's broker leads neither the queue nor the cluster. */
async function prepare(scenario: Scenario) {
  const queue = await ScenarioQueue.declare(scenario, "q");
  const publisher = queue.followers.find((broker) => broker !== scenario.controller) as SimBroker;
  await queue.publish([0], { through: publisher });
  const others = scenario.brokers.filter((broker) => broker !== publisher);
  const links = others.flatMap(({ machine: { name } }) => [
    scenario.network.link(name, publisher.machine.name),
    scenario.network.link(publisher.machine.name, name),
  ]);
  return { queue, publisher, links, admin: topologyOf(others[0] as SimBroker) };
}

test("a message in doubt is deleted with its queue, and not refused", () =>
  Scenario.run(async (scenario) => {
    const { queue, publisher, links, admin } = await prepare(scenario);
    await topologyOf(publisher).catchUp(call);
    for (const link of links) link.block("all");
    const published = queue.on(publisher).publish(MESSAGES, call);
    await scenario.sleep(5 * SECOND_MS);
    await admin.deleteQueue(at("q"), ALWAYS, by);
    for (const link of links) link.unblock();
    assert.equal((await published).size, 0);
  }));

test("a broker that has missed the replacement of a queue confirms no message that it has routed to the former one", () =>
  Scenario.run(async (scenario) => {
    const { queue, publisher, links, admin } = await prepare(scenario);
    for (const link of links) link.block("all");
    await scenario.sleep(5 * SECOND_MS);
    await admin.deleteQueue(at("q"), ALWAYS, by);
    await admin.declareQueue(queueSpec("q"), by);
    await topologyOf(publisher).catchUpIfPossible(call);
    const former = queue.on(publisher);
    const published = former.publish(MESSAGES, call);
    await scenario.sleep(SECOND_MS);
    for (const link of links) link.unblock();
    const isConfirmed = (await published).size === 0;
    const { counts } = await admin.inspectQueue(at("q"), by);
    assert.ok(!isConfirmed || counts.ready === 1, "a confirmed message is in the queue");
    const { transactions } = publisher.routing?.amqp ?? assert.fail("the broker runs");
    await assert.rejects(transactions.commit(new Map([[former, MESSAGES]]), [], call, true), {
      reason: "QUEUE_NOT_FOUND",
    });
  }));
