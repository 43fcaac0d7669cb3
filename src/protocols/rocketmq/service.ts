import type { RocketmqHandlers } from "./edge.js";
import { recallMessage } from "./recall.js";
import { queryRoute } from "./route.js";
import { sendMessage } from "./send-message.js";
import { endTransaction } from "./transactions.js";

/** The handler of each method. The server answers all other methods with NOT_IMPLEMENTED. */
export const handlers: RocketmqHandlers = {
  // Producers.
  QueryRoute: queryRoute,
  SendMessage: sendMessage,
  RecallMessage: recallMessage,
  // Transactions.
  EndTransaction: endTransaction,
  // Consumers.
};
