/** Topics with a backlog on both sides of their fences. */
import { partitionOfKey } from "../../src/base/algorithms/murmur2.ts";
import type { Topic } from "../../src/client/index.ts";

export interface Numbered {
  readonly key: string;
  /** Rises within a key. */
  readonly round: number;
  readonly padding?: string;
}

export const KEYS = Array.from({ length: 36 }, (_, at) => `key-${at}`);

/** Returns a key that belongs to `partition` among `partitions`. */
export const keyIn = (partition: number, partitions: number): string =>
  KEYS.find((key) => partitionOfKey(Buffer.from(key), partitions) === partition) as string;

/**
 * Creates a topic, and grows it through `counts`. With each count, every key gets `rounds` records, which have the
 * header `round`. Returns the number of records.
 */
export async function growWithBacklog(
  topic: Topic<Numbered>,
  { counts = [2, 4, 12], rounds = 2, padding = "" } = {},
): Promise<number> {
  let round = 0;
  for (const partitions of counts) {
    await (round === 0 ? topic.create({ partitions }) : topic.update({ partitions, keepOrder: true }));
    for (const end = round + rounds; round < end; round++) {
      const headers = { round: String(round) };
      const partitionOf = (key: string): number => partitionOfKey(Buffer.from(key), partitions);
      await Promise.all(
        KEYS.map((key) => topic.send({ key, round, padding }, { key, headers, partition: partitionOf(key) })),
      );
    }
  }
  return round * KEYS.length;
}

/** Returns the records that came after a later one of their key. */
export function overtaken(records: readonly Numbered[]): string[] {
  const newest = new Map<string, number>();
  return records.flatMap(({ key, round }) => {
    const before = newest.get(key) ?? -1;
    newest.set(key, Math.max(before, round));
    return round < before ? `${key} ${round}` : [];
  });
}

/** Creates a topic whose partition 0 has these values before its fence, and whose child 1 has the value "child". */
export async function growOnce(topic: Topic<unknown>, before: readonly string[], settings = {}): Promise<void> {
  await topic.create({ partitions: 1, settings });
  for (const value of before) await topic.send(value, { key: keyIn(1, 2), partition: 0 });
  await topic.update({ partitions: 2, keepOrder: true });
  await topic.send("child", { key: keyIn(1, 2), partition: 1 });
}
