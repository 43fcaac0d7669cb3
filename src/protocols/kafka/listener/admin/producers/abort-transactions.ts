import type { TopicPartition } from "../../../../../core/cluster/view.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import { endTransaction } from "../../../../../server/routing/transactions/transaction-steps.ts";
import type {
  WritableTxnMarker,
  WriteTxnMarkersRequest,
  WriteTxnMarkersResponse,
} from "../../../protocol/generated/write-txn-markers.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { answerEach, checkCount, need } from "../admin-steps.ts";
import { byTopic, namedPartitions, userPartition } from "../named-partitions.ts";
import { outcomeOf, refuse, shortened } from "../refusal.ts";

/**
 * WriteTxnMarkers, as the tools of operators send it. A marker in one partition would let the rest of its transaction
 * commit, so the coordinator aborts the whole transaction instead.
 */
export async function abortTransactions(
  { routing }: KafkaEdge,
  { markers }: WriteTxnMarkersRequest,
  call: KafkaCall,
): Promise<WriteTxnMarkersResponse> {
  const named = markers.map((marker) => ({ marker, partitions: namedPartitions(marker.topics) }));
  const all = named.flatMap(({ marker, partitions }) => partitions.map((at) => ({ marker, at })));
  checkCount(all.length, "partitions");
  const results = await answerEach(call, all, async ({ marker, at }) => {
    const { producerId, producerEpoch, transactionResult: commit } = marker;
    const place = { topic: at.topic, partitionIndex: at.partition };
    try {
      await need(call, "alter", "cluster");
      await audited(call, { ...at, topic: shortened(at.topic), producerId, producerEpoch, commit }, () =>
        abort(routing, at, marker, call),
      );
      return place;
    } catch (thrown) {
      return { ...place, errorCode: outcomeOf(thrown, "topic").errorCode };
    }
  });
  return {
    markers: named.map(({ marker, partitions }) => ({
      producerId: marker.producerId,
      topics: byTopic(results.splice(0, partitions.length)),
    })),
  };
}

async function abort(
  routing: Routing,
  at: TopicPartition,
  { producerId, producerEpoch, transactionResult }: WritableTxnMarker,
  call: KafkaCall,
): Promise<void> {
  if (transactionResult) refuse("INVALID_REQUEST", "only its producer can commit a transaction");
  const { replicaSetId } = userPartition(routing.view, at);
  const [producer] = await routing.transactions.activeProducers(at, { producerId, readBytesMax: 1 });
  if (producer?.open === undefined)
    refuse("INVALID_TXN_STATE", `producer ${producerId} has no open transaction here`, "INVALID_TRANSACTION");
  // The request has room for only 16 bits of the epoch of a Quire client.
  if (((producer.producerEpoch ?? -1) & 0xffff) !== (producerEpoch & 0xffff))
    refuse("INVALID_PRODUCER_EPOCH", `the epoch is ${producer.producerEpoch}`, "PRODUCER_FENCED");
  const { committed } = await endTransaction(
    routing,
    { ...producer.open, commit: false, participants: [replicaSetId] },
    call,
  );
  if (committed) refuse("INVALID_TXN_STATE", "the transaction is committed", "INVALID_TRANSACTION");
}
