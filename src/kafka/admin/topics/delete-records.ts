import { hasRetention } from "../../../base/cleanup.js";
import { QuireError } from "../../../base/errors.js";
import { type Offset, offset as toOffset } from "../../../base/ids.js";
import type { TopicPartition } from "../../../cluster/view.js";
import { listOffsets } from "../../../routing/list-offsets.js";
import { newestTopic } from "../../../routing/newest-topic.js";
import type { Routing } from "../../../routing/routing.js";
import { trim } from "../../../routing/topics.js";
import type { DeleteRecordsRequest, DeleteRecordsResponse } from "../../protocol/generated/delete-records.js";
import type { KafkaCall, KafkaEdge } from "../../server/api.js";
import { answerEach, audited, checkCount, need } from "../admin-steps.js";
import { outcomeOf, refuse, shortened } from "../refusal.js";
import { userTopic } from "./user-topic.js";

/** The offset that asks to delete all records. */
const HIGH_WATERMARK = -1;

export async function deleteRecords({ routing }: KafkaEdge, { topics }: DeleteRecordsRequest, call: KafkaCall): Promise<DeleteRecordsResponse> {
  const asked = topics.flatMap(({ name, partitions }) => partitions.map(({ partitionIndex, offset }) => ({ topic: name, partition: partitionIndex, offset })));
  checkCount(asked.length, "partitions");
  const results = await answerEach(routing.clock, asked, async ({ topic, partition, offset }) => {
    try {
      await need(call, "delete", "topic", topic);
      const object = { topic: shortened(topic), partition, beforeOffset: offset };
      return { partitionIndex: partition, lowWatermark: await audited(call, object, () => deleteBefore(routing, { topic, partition }, offset, call)) };
    } catch (thrown) {
      return { partitionIndex: partition, lowWatermark: -1, errorCode: outcomeOf(thrown, "topic").errorCode };
    }
  });
  return { topics: topics.map(({ name, partitions }) => ({ name, partitions: results.splice(0, partitions.length) })) };
}

async function deleteBefore(routing: Routing, at: TopicPartition, offset: number, call: KafkaCall): Promise<Offset> {
  const known = await userTopic(routing, at.topic, call);
  const { settings } = hasRetention(known.settings) ? known : await newestTopic(routing, at.topic, call);
  // Quire could trim it, but users of Kafka rely on this refusal to protect the only value of a key.
  if (!hasRetention(settings)) refuse("POLICY_VIOLATION", `topic ${at.topic} has cleanup.policy=compact`);
  if (at.partition < 0) refuse("UNKNOWN_TOPIC_OR_PARTITION", `the partition is ${at.partition}`);
  if (offset < HIGH_WATERMARK) refuse("OFFSET_OUT_OF_RANGE", `the offset is ${offset}`);
  if (offset !== HIGH_WATERMARK) return trim(routing, at, toOffset(offset), call);
  const [end] = await listOffsets(routing, [{ ...at, position: { kind: "latest" } }], call);
  if (end === undefined || end instanceof QuireError) throw end;
  return trim(routing, at, end.offset, call);
}
