/** Finds the flows that a choice of topics cuts, and decides where restored flows lead. */
import { cutFlowsText, prefixedTopic, type RenameTopic } from "../../base/queues/flow-link.ts";
import { type Chunk, chunksOf, type DetailsFile, type TopicBackup } from "./manifest.ts";

interface SavedTopic extends Pick<TopicBackup, "name"> {
  readonly partitions: readonly {
    readonly carried: readonly Chunk[];
    readonly chunks: readonly Chunk[];
    readonly details?: readonly DetailsFile[];
  }[];
}

export const savedTopic = (topic: TopicBackup): SavedTopic => ({
  ...topic,
  partitions: topic.partitions.map((partition) => ({ ...partition, carried: [], chunks: chunksOf(partition) })),
});

/** Returns a warning for each topic whose flows have jobs outside of these topics. */
export function cutFlowWarnings(topics: readonly SavedTopic[]): string[] {
  const chosen = new Set(topics.map(({ name }) => name));
  return topics.flatMap(({ name, partitions }) => {
    const files = partitions.flatMap(({ carried, chunks, details = [] }) => [...carried, ...chunks, ...details]);
    const lacking = [...new Set(files.flatMap(({ linkedTopics = [] }) => linkedTopics))].filter(
      (topic) => !chosen.has(topic),
    );
    return lacking.length === 0 ? [] : `${name} ${cutFlowsText(lacking)}`;
  });
}

/**
 * Returns the names for the links of one topic. A topic that keeps its name takes the place of the original, and so
 * keeps its links to the topics that are not restored. A renamed one may stand beside the original, so those links must
 * lead nowhere.
 *
 * @param names the names of all restored topics, by those in the backup
 */
export const linkNames =
  (names: ReadonlyMap<string, string>, saved: string): RenameTopic =>
  (topic) =>
    names.get(topic) ?? (names.get(saved) === saved ? topic : prefixedTopic("not-restored.", topic));
