import { batchOf } from "../support/batches.ts";
import type { Message, Stream } from "../support/stubs.ts";

/** A batch for the generated stubs. */
export const message = (correlationId: number, values: readonly string[], change: Message = {}): Message => {
  const { body, crc32, ...batch } = batchOf(values);
  return { correlationId, topic: "orders", partition: 0, batch: { ...batch, crc32, records: body }, ...change };
};

export async function results(stream: Stream, count: number): Promise<Message[]> {
  const all = (): Message[] => stream.received.flatMap((response: Message) => response.results);
  await stream.until(() => all().length >= count || stream.ended !== undefined);
  return all();
}
