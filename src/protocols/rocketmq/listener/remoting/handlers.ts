import { RequestCode } from "./command.js";
import { heartbeat, listConsumers, unregisterClient } from "./consume/heartbeats.js";
import { lockQueues, unlockQueues } from "./consume/locks.js";
import { queryOffset, updateOffset } from "./consume/offsets.js";
import { recallMessage } from "./delays.js";
import type { HandlerRow } from "./edge.js";
import { getRoute } from "./route.js";
import { sendMessage } from "./send.js";
import { endTransaction } from "./transactions.js";

/** The requests of a consumer that stops. They keep their order, because none waits for a quota. */
const whileStopping = { quota: "counts", outlivesClient: true } as const;

/** The requests that Quire serves, by their code. */
export const handlers: Readonly<Record<number, HandlerRow>> = {
  // Routes and sends.
  [RequestCode.GET_ROUTEINFO_BY_TOPIC]: { name: "GetRoute", handle: getRoute },
  [RequestCode.SEND_MESSAGE]: { name: "Send", handle: sendMessage, quota: "own", outlivesClient: true },
  [RequestCode.SEND_MESSAGE_V2]: { name: "Send", handle: sendMessage, quota: "own", outlivesClient: true },
  [RequestCode.SEND_BATCH_MESSAGE]: { name: "SendBatch", handle: sendMessage, quota: "own", outlivesClient: true },
  // Transactions.
  [RequestCode.END_TRANSACTION]: { name: "EndTransaction", handle: endTransaction, outlivesClient: true },
  // Recalls.
  [RequestCode.RECALL_MESSAGE]: { name: "RecallMessage", handle: recallMessage, quota: "own" },
  // Members, locks and offsets.
  [RequestCode.HEART_BEAT]: { name: "Heartbeat", handle: heartbeat, quota: "counts" },
  [RequestCode.UNREGISTER_CLIENT]: { name: "UnregisterClient", handle: unregisterClient, ...whileStopping },
  [RequestCode.GET_CONSUMER_LIST_BY_GROUP]: { name: "ListConsumers", handle: listConsumers, quota: "counts" },
  [RequestCode.LOCK_BATCH_MQ]: { name: "LockQueues", handle: lockQueues, quota: "counts" },
  [RequestCode.UNLOCK_BATCH_MQ]: { name: "UnlockQueues", handle: unlockQueues, ...whileStopping },
  [RequestCode.QUERY_CONSUMER_OFFSET]: { name: "QueryOffset", handle: queryOffset, failsSilently: true },
  [RequestCode.UPDATE_CONSUMER_OFFSET]: { name: "UpdateOffset", handle: updateOffset, ...whileStopping },
  // Pulls and failed messages.
};
