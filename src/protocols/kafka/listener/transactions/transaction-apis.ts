import { AddOffsetsToTxn } from "../../protocol/generated/add-offsets-to-txn.ts";
import { AddPartitionsToTxn } from "../../protocol/generated/add-partitions-to-txn.ts";
import { EndTxn, type EndTxnRequest, type EndTxnResponse } from "../../protocol/generated/end-txn.ts";
import { InitProducerId } from "../../protocol/generated/init-producer-id.ts";
import { type KafkaCall, type KafkaEdge, type ServedApi, serve } from "../server/api.ts";
import { addOffsetsToTxn, addPartitionsToTxn } from "./add-to-transaction.ts";
import { initProducerId } from "./init-producer-id.ts";
import { TransactionEdge } from "./transaction-edge.ts";

/** From this version on, EndTxn gives the producer a new epoch. */
const END_EPOCH_FROM = 5;

export function transactionApis(kafkaEdge: KafkaEdge): ServedApi[] {
  const edge = new TransactionEdge(kafkaEdge);
  return [
    serve(InitProducerId, (request, call) => initProducerId(edge, request, call)),
    serve(AddPartitionsToTxn, (request, call) => addPartitionsToTxn(edge, request, call)),
    serve(AddOffsetsToTxn, (request, call) => addOffsetsToTxn(edge, request, call)),
    serve(EndTxn, (request, call) => endTxn(edge, request, call)),
  ];
}

function endTxn(
  edge: TransactionEdge,
  { transactionalId, producerId, producerEpoch, committed }: EndTxnRequest,
  call: KafkaCall,
): Promise<EndTxnResponse> {
  const producer = { transactionalId, producerId, producerEpoch };
  const refuse = (errorCode: number): EndTxnResponse => ({ errorCode });
  return edge.withId(call, { transactionalId, fencedFrom: 2 }, refuse, async (coordinator, at) => {
    if (call.version >= END_EPOCH_FROM)
      return await coordinator.endEpoch(producer, committed, () => edge.takeId(call, at, transactionalId));
    await coordinator.end(producer, committed);
    return {};
  });
}
