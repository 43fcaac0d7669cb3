import type { Topic } from "../../../../src/client/index.ts";
import {
  ClientType,
  type Init,
  MessageType,
  type SystemProperties,
  TransactionResolution,
} from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { codeOf, type RawClient } from "./raw-client.ts";

const LIMITS = { timeoutMs: 3_000 };

/** Sends numbers as transactional messages. The same number is a repetition. */
export function halfProducer(client: RawClient, name: string) {
  const topic = { name };
  const request = (value: number, system: Init<SystemProperties> = {}, bytes = 0) => ({
    messages: [
      {
        topic,
        body: Buffer.from(String(value).padEnd(bytes)),
        systemProperties: { messageId: `ID${value}`, messageType: MessageType.TRANSACTION, ...system },
      },
    ],
  });
  return {
    /** Returns the transaction id. */
    send: async (...given: Parameters<typeof request>) =>
      (await client.ok("SendMessage", request(...given), LIMITS)).entries[0]?.transactionId ?? "",
    codeOfSend: async (...given: Parameters<typeof request>) =>
      codeOf(await client.call("SendMessage", request(...given), LIMITS)),
    end: async (transactionId: string, resolution: keyof typeof TransactionResolution) =>
      codeOf(
        await client.call(
          "EndTransaction",
          { topic, transactionId, resolution: TransactionResolution[resolution] },
          LIMITS,
        ),
      ),
    /** Opens the stream of a live producer. The returned function gives the checks that have arrived. */
    async listen(topics = [topic]) {
      const telemetry = client.telemetry();
      telemetry.send({ settings: { clientType: ClientType.PRODUCER, publishing: { topics } } });
      await telemetry.next();
      return () =>
        telemetry.commands.flatMap((each) =>
          each.command === "recoverOrphanedTransactionCommand" ? each.recoverOrphanedTransactionCommand : [],
        );
    },
  };
}

export async function sortedValues(topic: Topic<number>): Promise<number[]> {
  const values: number[] = [];
  for await (const { value } of topic.read({ from: "earliest", to: "latest" })) values.push(Number(value));
  return values.sort((a, b) => a - b);
}
