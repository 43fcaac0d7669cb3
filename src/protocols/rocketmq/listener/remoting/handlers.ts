import { RequestCode } from "./command.js";
import { recallMessage } from "./delays.js";
import type { HandlerRow } from "./edge.js";
import { getRoute } from "./route.js";
import { sendMessage } from "./send.js";
import { endTransaction } from "./transactions.js";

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
  // Pulls and failed messages.
};
