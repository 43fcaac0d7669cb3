import { RequestCode } from "./command.js";
import { recallMessage } from "./delays.js";
import type { HandlerRow } from "./edge.js";

/** The requests that Quire serves, by their code. */
export const handlers: Readonly<Record<number, HandlerRow>> = {
  // Routes and sends.
  // Transactions.
  // Recalls.
  [RequestCode.RECALL_MESSAGE]: { name: "RecallMessage", handle: recallMessage, quota: "own" },
  // Members, locks and offsets.
  // Pulls and failed messages.
};
