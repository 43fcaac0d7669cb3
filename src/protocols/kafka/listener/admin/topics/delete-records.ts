import { QuireError } from "../../../../../base/errors.ts";
import { type Offset, offset as toOffset } from "../../../../../base/ids.ts";
import { hasRetention } from "../../../../../base/topics/cleanup.ts";
import type { TopicInfo, TopicPartition } from "../../../../../core/cluster/view.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import { listOffsets } from "../../../../../server/routing/list-offsets.ts";
import { newestTopic } from "../../../../../server/routing/newest-topic.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import { trim } from "../../../../../server/routing/topics.ts";
import type { DeleteRecordsRequest, DeleteRecordsResponse } from "../../../protocol/generated/delete-records.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { answerEach, checkCount, need } from "../admin-steps.ts";
import { outcomeOf, refuse, shortened } from "../refusal.ts";
import { userTopic } from "./user-topic.ts";

/** The offset that asks to delete all records. */
const HIGH_WATERMARK = -1;

export async function deleteRecords(
  { routing }: KafkaEdge,
  { topics }: DeleteRecordsRequest,
  call: KafkaCall,
): Promise<DeleteRecordsResponse> {
  const asked = topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex, offset }) => ({ topic: name, partition: partitionIndex, offset })),
  );
  checkCount(asked.length, "partitions");
  const newest = new Map<string, Promise<TopicInfo>>();
  const results = await answerEach(call, asked, async ({ topic, partition, offset }) => {
    try {
      await need(call, "delete", "topic", topic);
      const object = { topic: shortened(topic), partition, beforeOffset: offset };
      const lowWatermark = await audited(call, object, async () => {
        await checkRetention(routing, topic, newest, call);
        return await deleteBefore(routing, { topic, partition }, offset, call);
      });
      return { partitionIndex: partition, lowWatermark };
    } catch (thrown) {
      return { partitionIndex: partition, lowWatermark: -1, errorCode: outcomeOf(thrown, "topic").errorCode };
    }
  });
  return { topics: topics.map(({ name, partitions }) => ({ name, partitions: results.splice(0, partitions.length) })) };
}

/** @param newest by topic, so that a request asks the controller once for all of its partitions */
async function checkRetention(
  routing: Routing,
  name: string,
  newest: Map<string, Promise<TopicInfo>>,
  call: KafkaCall,
): Promise<void> {
  if (hasRetention((await userTopic(routing, name, call)).settings)) return;
  const topic = newest.getOrInsertComputed(name, () => newestTopic(routing, name, call));
  // Quire could trim it, but users of Kafka rely on this refusal to protect the only value of a key.
  if (!hasRetention((await topic).settings)) refuse("POLICY_VIOLATION", `topic ${name} has cleanup.policy=compact`);
}

async function deleteBefore(routing: Routing, at: TopicPartition, offset: number, call: KafkaCall): Promise<Offset> {
  if (at.partition < 0) refuse("UNKNOWN_TOPIC_OR_PARTITION", `the partition is ${at.partition}`);
  if (offset < HIGH_WATERMARK) refuse("OFFSET_OUT_OF_RANGE", `the offset is ${offset}`);
  if (offset !== HIGH_WATERMARK) return trim(routing, at, toOffset(offset), call);
  const [end] = await listOffsets(routing, [{ ...at, position: { kind: "latest" } }], call);
  if (end === undefined || end instanceof QuireError) throw end;
  return trim(routing, at, end.offset, call);
}
