import assert from "node:assert/strict";
import {
  ClientType,
  FilterType,
  type Message,
  protoTimeOf,
} from "../../../../../src/protocols/rocketmq/listener/messages.ts";
import { clientChannelOptions } from "../../../../../src/wire/channel-options.ts";
import { Scenario, type ScenarioClient } from "../../../../simulation/scenarios/scenario.ts";
import { codeOf, RawClient } from "../../support/raw-client.ts";

export const textsOf = (messages: readonly Message[]) =>
  messages.map(({ body, systemProperties }) => `${body}#${systemProperties?.deliveryAttempt}`);

function consumerOf(client: RawClient, { topic, group }: { topic: string; group: string }) {
  const names = { topic: { name: topic }, group: { name: group } };
  const handle = (message: Message | undefined) => ({ receiptHandle: message?.systemProperties?.receiptHandle });
  const ask = ({
    invisibleMs = 10_000,
    waitMs = 200,
    tags = "*",
    batchSize = 32,
    autoRenew = false,
    attemptId = "",
  } = {}) =>
    client.receive({
      ...{ group: names.group, messageQueue: { topic: names.topic }, batchSize, autoRenew, attemptId },
      filterExpression: { type: FilterType.TAG, expression: tags },
      invisibleDuration: protoTimeOf(invisibleMs),
      longPollingTimeout: protoTimeOf(waitMs),
    });
  return {
    client,
    ask,
    async receive(options?: Parameters<typeof ask>[0]) {
      const answer = await ask(options);
      assert.equal(codeOf(answer), answer.messages.length > 0 ? "OK" : "MESSAGE_NOT_FOUND", answer.status?.message);
      return answer.messages;
    },
    ack: async (...messages: (Message | undefined)[]) =>
      codeOf(await client.call("AckMessage", { ...names, entries: messages.map(handle) })),
    change: async (message: Message | undefined, ms: number) =>
      codeOf(
        await client.call("ChangeInvisibleDuration", {
          ...names,
          ...handle(message),
          invisibleDuration: protoTimeOf(ms),
        }),
      ),
    forward: async (message: Message | undefined) =>
      codeOf(await client.call("ForwardMessageToDeadLetterQueue", { ...names, ...handle(message) })),
    async connect(userAgent = {}) {
      const stream = client.telemetry();
      stream.send({
        settings: {
          clientType: ClientType.PUSH_CONSUMER,
          userAgent,
          subscription: { group: names.group, subscriptions: [{ topic: names.topic }] },
        },
      });
      const answer = await stream.next();
      assert.ok(answer.command === "settings" && answer.settings.pubSub === "subscription", answer.status?.message);
      return { settings: answer.settings, close: stream.close };
    },
  };
}

type Stage = ScenarioClient & {
  readonly scenario: Scenario;
  consumer(
    nodeId?: number,
    options?: { clientId?: string; topic?: string; group?: string },
  ): ReturnType<typeof consumerOf>;
};

/** Runs three brokers in simulated time. `queue` is the group of the consumers. */
export const onStage = (script: (stage: Stage) => Promise<void>, partitions = 1) =>
  Scenario.run(
    (scenario, client) => {
      let clients = 0;
      const consumer: Stage["consumer"] = (
        nodeId = 1,
        { clientId = `consumer-${++clients}`, topic = client.topic.name, group = "Billing" } = {},
      ) => {
        const channel = scenario.network
          .portsOf(client.process)
          .dial(`${scenario.brokers[nodeId - 1]?.machine.name}:8081`, clientChannelOptions);
        return consumerOf(new RawClient(channel, client.process.clock, { clientId }), { topic, group });
      };
      return script({ ...client, queue: client.topic.queue("Billing"), scenario, consumer });
    },
    { partitions },
    { listeners: ["rocketmq"] },
  );
