import assert from "node:assert/strict";
import { test } from "node:test";
import { Metadata } from "@grpc/grpc-js";
import { Code, Encoding, MessageType, messagingService } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { callUnary } from "../../../../src/wire/call.ts";
import { assertMerged } from "../../../simulation/scenarios/merged-batches.ts";
import { Scenario } from "../../../simulation/scenarios/scenario.ts";

test("the messages of rocketmq clients at several brokers share entries", () =>
  Scenario.run(
    async (scenario, client) => {
      const { name } = client.topic;

      await assertMerged(scenario, client, async ({ dial }, host) => {
        const channel = dial(`${host}:8081`, {});
        const metadata = new Metadata();
        metadata.set("x-mq-client-id", host);
        return async (body) => {
          const systemProperties = {
            messageId: body,
            messageType: MessageType.NORMAL,
            bodyEncoding: Encoding.IDENTITY,
          };
          const { status } = await callUnary(
            channel,
            messagingService.SendMessage,
            { messages: [{ topic: { name }, body: Buffer.from(body), systemProperties }] },
            { metadata },
          );
          assert.equal(status?.code, Code.OK, status?.message);
        };
      });
    },
    {},
    { listeners: ["rocketmq"] },
  ));
