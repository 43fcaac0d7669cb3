import type { ShareGroupConfigs } from "../../client/backup/backup-calls.ts";
import type { TopicBackup } from "./manifest.ts";

/**
 * Returns the share groups that read any of the topics. Their configurations belong to a name, which they share with
 * their queue groups.
 */
export function shareGroupsOf(
  all: readonly ShareGroupConfigs[],
  topics: readonly Pick<TopicBackup, "queues">[],
): ShareGroupConfigs[] {
  const names = new Set(topics.flatMap(({ queues }) => queues.map(({ group }) => group)));
  return all.filter(({ group }) => names.has(group));
}
