import assert from "node:assert/strict";
import { test } from "node:test";
import { protoTimeOf } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { RequestCode, ResponseCode } from "../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { clientChannelOptions } from "../../../../src/wire/channel-options.ts";
import { Scenario } from "../../../simulation/scenarios/scenario.ts";
import { GroupConsumer } from "../support/group-consumer.ts";
import { RawClient } from "../support/raw-client.ts";
import { RemotingClient, sendFields } from "../support/remoting-client.ts";
import { batchBody } from "../support/remoting-frames.ts";
// Simulated time does not wait for the brokers to load their listeners.
import "../../../../src/protocols/rocketmq/listener/remoting/remoting-listener.ts";
import "../../../../src/protocols/rocketmq/listener/rocketmq-listener.ts";

test("each part of a request that has no effect is accepted, and logged once", () =>
  Scenario.run(
    async (scenario, { process }) => {
      const { connectSocket, dial } = scenario.network.portsOf(process);
      const remoting = new RemotingClient(connectSocket("b1:9876"));
      const grpc = new RawClient(dial("b1:8081", clientChannelOptions), process.clock);
      const names = { topic: { name: "jobs" }, group: { name: "Billing" } };
      const invisibleDuration = protoTimeOf(60_000);
      for (const id of ["1", "2"]) {
        const batch = sendFields("jobs", { properties: { DELAY: "1" } });
        const answers = [
          await remoting.send("jobs", id, { properties: { UNIQ_KEY: id, TRAN_MSG: "true", __SHARDINGKEY: "a" } }),
          await remoting.send("jobs", id, { properties: { TIMER_DELAY_SEC: "60", TIMER_DEL_UNIQKEY: "0" } }),
          await remoting.request(RequestCode.SEND_BATCH_MESSAGE, batch, batchBody([{ body: id }])),
        ];
        assert.ok(answers.every(({ code }) => code === ResponseCode.SUCCESS));
        const { messages } = await grpc.receive({ ...names, messageQueue: names, batchSize: 1, invisibleDuration });
        const receiptHandle = messages[0]?.systemProperties?.receiptHandle;
        await grpc.ok("ChangeInvisibleDuration", { ...names, receiptHandle, invisibleDuration, suspend: true });
      }
      const parts = () =>
        scenario.world.trace.lines().flatMap((line) => /ignored a part.* part="(.*?)"/.exec(line)?.[1] ?? []);
      const orderly = await new GroupConsumer(() => remoting, "a", { group: "Orderly" }).join();
      assert.deepEqual([await orderly.commit(0, 2), await orderly.commit(0, 1), await orderly.lock(0)], [0, 0, [0]]);
      assert.deepEqual([await orderly.commit(0, 2), await orderly.commit(0, 2), parts().length], [0, 0, 4]);
      assert.deepEqual([await orderly.commit(0, 1), await orderly.commit(0, 0), await orderly.offset(0)], [0, 0, 2]);
      assert.deepEqual(parts(), [
        "__SHARDINGKEY in a transactional message",
        "TIMER_DEL_UNIQKEY",
        "a delay or TRAN_MSG on a whole batch",
        "suspend in ChangeInvisibleDuration",
        "a lower offset from an orderly consumer",
      ]);
    },
    {},
    { listeners: ["rocketmq", "remoting"], keepsGroups: true, linesMax: 1_000_000 },
  ));
