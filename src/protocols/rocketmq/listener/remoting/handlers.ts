import { RequestCode } from "./command.ts";
import { sendBack } from "./consume/failed-messages.ts";
import { heartbeat, listConsumers, unregisterClient } from "./consume/heartbeats.ts";
import { lockQueues, unlockQueues } from "./consume/locks.ts";
import { earliestStoreTime, maxOffset, minOffset, searchOffset } from "./consume/offset-lookups.ts";
import { queryOffset, updateOffset } from "./consume/offsets.ts";
import { pull } from "./consume/pull.ts";
import { checkClientConfig } from "./consume/pull-filter.ts";
import { recallMessage } from "./delays.ts";
import type { HandlerRow } from "./edge.ts";
import { isToRetryTopic } from "./read-send.ts";
import { sendReply } from "./replies.ts";
import { getRoute } from "./route.ts";
import { sendMessage } from "./send.ts";
import { endTransaction } from "./transactions.ts";

/** The requests of a consumer that stops. They keep their order, because none waits for a quota. */
const whileStopping = { quota: "counts", outlivesClient: true } as const;

const sending = { handle: sendMessage, quota: "own", outlivesClient: true, logsRefusal: isToRetryTopic } as const;

/** The requests that Quire serves, by their code. */
export const handlers: Readonly<Record<number, HandlerRow>> = {
  // Routes and sends.
  [RequestCode.GET_ROUTEINFO_BY_TOPIC]: { name: "GetRoute", handle: getRoute },
  [RequestCode.SEND_MESSAGE]: { name: "Send", ...sending },
  [RequestCode.SEND_MESSAGE_V2]: { name: "Send", ...sending },
  [RequestCode.SEND_BATCH_MESSAGE]: { name: "SendBatch", ...sending },
  [RequestCode.SEND_REPLY_MESSAGE]: { name: "SendReply", handle: sendReply, quota: "own", outlivesClient: true },
  [RequestCode.SEND_REPLY_MESSAGE_V2]: { name: "SendReply", handle: sendReply, quota: "own", outlivesClient: true },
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
  [RequestCode.PULL_MESSAGE]: { name: "Pull", handle: pull, isLongPoll: true },
  [RequestCode.LITE_PULL_MESSAGE]: { name: "Pull", handle: pull, isLongPoll: true },
  [RequestCode.CHECK_CLIENT_CONFIG]: { name: "CheckFilter", handle: checkClientConfig },
  [RequestCode.SEARCH_OFFSET_BY_TIMESTAMP]: { name: "SearchOffset", handle: searchOffset },
  [RequestCode.GET_MAX_OFFSET]: { name: "GetMaxOffset", handle: maxOffset },
  [RequestCode.GET_MIN_OFFSET]: { name: "GetMinOffset", handle: minOffset },
  [RequestCode.GET_EARLIEST_MSG_STORETIME]: { name: "GetEarliestTime", handle: earliestStoreTime },
  // The Go client ignores the code of this answer, and would store its offset past a message that is not kept.
  [RequestCode.CONSUMER_SEND_MSG_BACK]: {
    name: "SendBack",
    handle: sendBack,
    failsSilently: "GO",
    logsRefusal: () => true,
  },
};
