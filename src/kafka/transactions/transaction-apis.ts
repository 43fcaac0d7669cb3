import { ErrorCode } from "../protocol/error-codes.js";
import { AddOffsetsToTxn } from "../protocol/generated/add-offsets-to-txn.js";
import { AddPartitionsToTxn } from "../protocol/generated/add-partitions-to-txn.js";
import { EndTxn, type EndTxnRequest, type EndTxnResponse } from "../protocol/generated/end-txn.js";
import { InitProducerId } from "../protocol/generated/init-producer-id.js";
import { TxnOffsetCommit } from "../protocol/generated/txn-offset-commit.js";
import { type KafkaCall, type KafkaEdge, type ServedApi, serve } from "../server/api.js";
import { addOffsetsToTxn, addPartitionsToTxn } from "./add-to-transaction.js";
import { initProducerId } from "./init-producer-id.js";
import { localCoordinatorOf } from "./transaction-coordinator.js";
import { transactionErrorCode } from "./transaction-error-code.js";
import { txnOffsetCommit } from "./txn-offset-commit.js";

const FENCED_FROM_VERSION = 2;

export const transactionApis = (edge: KafkaEdge): ServedApi[] => [
  serve(InitProducerId, (request, call) => initProducerId(edge, request, call)),
  serve(AddPartitionsToTxn, (request, call) => addPartitionsToTxn(edge, request, call)),
  serve(AddOffsetsToTxn, (request, call) => addOffsetsToTxn(edge, request, call)),
  serve(TxnOffsetCommit, (request, call) => txnOffsetCommit(edge, request, call)),
  serve(EndTxn, (request, call) => endTxn(edge, request, call)),
];

async function endTxn(
  { routing }: KafkaEdge,
  { transactionalId, producerId, producerEpoch, committed }: EndTxnRequest,
  call: KafkaCall,
): Promise<EndTxnResponse> {
  if (!(await call.may("write", "producer", transactionalId))) return { errorCode: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED };
  try {
    const coordinator = await localCoordinatorOf(routing, transactionalId, call);
    await coordinator.end({ transactionalId, producerId, producerEpoch }, committed);
    return {};
  } catch (thrown) {
    return { errorCode: transactionErrorCode(thrown, call, FENCED_FROM_VERSION) };
  }
}
