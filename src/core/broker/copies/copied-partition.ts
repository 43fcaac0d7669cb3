import { QuireError } from "../../../base/errors.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { ServedPartitions } from "../partition/served-partitions.ts";
import type { CopyTarget } from "./copies-port.ts";

/**
 * Returns the replica for a request of a copy.
 *
 * @throws QuireError TOPIC_NOT_FOUND for another id, and as `serving`
 */
export function copiedPartition({ partitions }: { readonly partitions: ServedPartitions }, at: CopyTarget): Replica {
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
