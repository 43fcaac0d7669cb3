import { chunksOf, type Manifest } from "../../backup/manifest.js";
import { sumOf } from "../../base/algorithms/sum-of.js";

/** The facts about a backup that `create` and `list` print. */
export function summaryOf({ id, timeMs, clusterId, topics, writtenBytes }: Manifest) {
  const chunks = topics.flatMap(({ partitions }) => partitions.flatMap(chunksOf));
  const records = sumOf(chunks, (chunk) => chunk.records);
  return { id, timeMs, clusterId, topics: topics.map(({ name }) => name), records, bytes: sumOf(chunks, ({ bytes }) => bytes), writtenBytes };
}

export const timeText = (timeMs: number): string => new Date(timeMs).toISOString();
