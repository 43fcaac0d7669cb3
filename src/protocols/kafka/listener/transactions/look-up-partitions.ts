import type { ReplicaSetId } from "../../../../base/ids.ts";
import { isInternalTopic } from "../../../../base/topics/coordinator-topic.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type { KafkaCall } from "../server/api.ts";

/** Has one of its two fields. */
interface Found {
  readonly replicaSetId?: ReplicaSetId;
  readonly errorCode?: number;
}

/**
 * Checks a permission on the topics of a request. Returns a function that finds their partitions.
 *
 * @throws QuireError if the controller is needed, and does not answer
 */
export async function lookUpPartitions(
  { view, topicLookup }: Routing,
  operation: "read" | "write",
  topics: readonly {
    readonly name: string;
    readonly partitions: readonly (number | { readonly partitionIndex: number })[];
  }[],
  call: KafkaCall,
): Promise<(topic: string, partition: number) => Found> {
  const allowed = new Set<string>();
  for (const name of new Set(topics.map((topic) => topic.name)))
    if (await call.may(operation, "topic", name)) allowed.add(name);
  const find = (topic: string, partition: number): Found => {
    if (!allowed.has(topic)) return { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED };
    const replicaSetId = isInternalTopic(topic) ? undefined : view.partition({ topic, partition })?.replicaSetId;
    return replicaSetId === undefined ? { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION } : { replicaSetId };
  };
  const missing = topics.filter(({ name, partitions }) =>
    partitions.some(
      (each) =>
        find(name, typeof each === "number" ? each : each.partitionIndex).errorCode ===
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ),
  );
  // The client may know a new topic before this broker does.
  if (missing.length > 0) await topicLookup.catchUp([...new Set(missing.map(({ name }) => name))], call);
  return find;
}
