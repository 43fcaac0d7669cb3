import { MIB } from "../../../../../base/limits.ts";
import type {
  DescribeProducersRequest,
  DescribeProducersResponse,
} from "../../../protocol/generated/describe-producers.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { answerEach, need } from "../admin-steps.ts";
import { byTopic, namedPartitions, userPartition } from "../named-partitions.ts";
import { outcomeOf } from "../refusal.ts";

/** The partitions of a request share this limit. It covers about 2,000 producers. */
const READ_BYTES_MAX = 64 * MIB;

/** Includes the producers of all protocols, because each of their transactions holds up Kafka's consumers too. */
export async function describeProducers(
  { routing }: KafkaEdge,
  { topics }: DescribeProducersRequest,
  call: KafkaCall,
): Promise<DescribeProducersResponse> {
  const { view, topicLookup, transactions } = routing;
  const named = namedPartitions(topics);
  const results = await answerEach(call, named, async (at) => {
    const place = { topic: at.topic, partitionIndex: at.partition };
    try {
      await need(call, "read", "topic", at.topic);
      await topicLookup.withNewest([at.topic], call, () => userPartition(view, at));
      const producers = await transactions.activeProducers(at, { readBytesMax: READ_BYTES_MAX / named.length });
      const activeProducers = producers.map(
        ({ producerId, producerEpoch = -1, lastSequence, lastTimestampMs = -1, open }) => ({
          producerId,
          producerEpoch,
          lastSequence,
          lastTimestamp: lastTimestampMs,
          // Markers do not name the term of their coordinator.
          coordinatorEpoch: -1,
          currentTxnStartOffset: open?.firstOffset ?? -1,
        }),
      );
      return { ...place, activeProducers };
    } catch (thrown) {
      return { ...place, ...outcomeOf(thrown, "topic") };
    }
  });
  return { topics: byTopic(results) };
}
