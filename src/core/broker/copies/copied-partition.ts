import { QuireError } from "../../../base/errors.js";
import { features } from "../../../base/feature-level.js";
import { requireFeature } from "../../../base/refusals.js";
import type { ClusterView } from "../../cluster/view.js";
import type { Replica } from "../../replica/replica-ports.js";
import type { ServedPartitions } from "../partition/served-partitions.js";
import type { CopyTarget } from "./copies-port.js";

/**
 * Returns the replica for a request of a copy.
 *
 * @throws QuireError FEATURE_LEVEL_UNSUPPORTED, TOPIC_NOT_FOUND for another id, and as `serving`
 */
export function copiedPartition(
  { partitions, view }: { readonly partitions: ServedPartitions; readonly view: ClusterView },
  at: CopyTarget,
): Replica {
  if (view.ready) requireFeature(view, features.copies);
  const { topic, replica } = partitions.serving(at);
  if (at.topicId === "" || at.topicId === topic.topicId) return replica;
  throw new QuireError(
    "TOPIC_NOT_FOUND",
    `topic ${at.topic} has the id ${topic.topicId}, not ${at.topicId}: it was deleted and created again`,
    {
      details: { topic: at.topic },
    },
  );
}
