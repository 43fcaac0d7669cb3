import assert from "node:assert/strict";
import { test } from "node:test";
import { ClientType } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { clientChannelOptions } from "../../../../src/wire/channel-options.ts";
import { cutOff } from "../../../simulation/scenarios/cut-off.ts";
import { Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { RawClient } from "../support/raw-client.ts";

for (const failsFast of [true, false])
  test(`a broker that is cut off ${failsFast ? "with" : "without"} clients.failFast ${failsFast ? "ends" : "keeps"} the stream of a producer`, () =>
    Scenario.run(
      async (scenario, { process, topic }) => {
        const broker = scenario.brokers[0] ?? assert.fail();
        const channel = scenario.network.portsOf(process).dial(`${broker.machine.name}:8081`, clientChannelOptions);
        const stream = new RawClient(channel, process.clock, { clientId: "a" }).telemetry();
        stream.send({ settings: { clientType: ClientType.PRODUCER, publishing: { topics: [{ name: topic.name }] } } });
        await stream.next();
        let hasEnded = false;
        void stream.ended.then(() => (hasEnded = true));
        await scenario.sleep(10 * SECOND_MS);
        assert.equal(hasEnded, false);
        cutOff(scenario, broker);
        await scenario.sleep(15 * SECOND_MS);
        assert.equal(hasEnded, failsFast);
      },
      {},
      { listeners: ["rocketmq"], flags: { "clients-fail-fast": `${failsFast}` } },
    ));
