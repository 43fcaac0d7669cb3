import assert from "node:assert/strict";
import { test } from "node:test";
import { ClientType, MessageType } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { onStage } from "./consume/consumer-stage.ts";

test("routes have only types that every version of a client knows, and producers may send the others", () =>
  onStage(async ({ topic, consumer }) => {
    const { client } = consumer();
    const request = {
      topic: { name: topic.name },
      group: { name: "Billing" },
      endpoints: { addresses: [{ host: "broker", port: 8081 }] },
    };
    const original = [MessageType.NORMAL, MessageType.FIFO, MessageType.DELAY, MessageType.TRANSACTION];
    for (const [language, types] of Object.entries({
      JAVA: original,
      DOTNET: original,
      PYTHON: [...original, MessageType.PRIORITY],
    })) {
      client.metadata.set("x-mq-language", language);
      assert.deepEqual((await client.call("QueryRoute", request)).messageQueues[0]?.acceptMessageTypes, types);
      assert.deepEqual(
        (await client.call("QueryAssignment", request)).assignments[0]?.messageQueue?.acceptMessageTypes,
        types,
      );
    }
    const stream = client.telemetry();
    stream.send({
      settings: { clientType: ClientType.PRODUCER, publishing: { topics: [request.topic], validateMessageType: true } },
    });
    const answer = await stream.next();
    assert.ok(answer.command === "settings" && answer.settings.pubSub === "publishing");
    assert.equal(answer.settings.publishing.validateMessageType, false);
    stream.close();
  }));
