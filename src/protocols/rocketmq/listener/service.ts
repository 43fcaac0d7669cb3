import { queryAssignment, receiveMessage } from "./consume/receive.js";
import { ackMessage, changeInvisibleDuration, forwardToDeadLetters } from "./consume/settle.js";
import type { RocketmqHandlers } from "./edge.js";
import { recallMessage } from "./recall.js";
import { queryRoute } from "./route.js";
import { sendMessage } from "./send-message.js";
import { heartbeat, notifyClientTermination, telemetry } from "./telemetry.js";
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
  QueryAssignment: queryAssignment,
  ReceiveMessage: receiveMessage,
  AckMessage: ackMessage,
  ChangeInvisibleDuration: changeInvisibleDuration,
  ForwardMessageToDeadLetterQueue: forwardToDeadLetters,
  // All clients.
  Telemetry: telemetry,
  Heartbeat: heartbeat,
  NotifyClientTermination: notifyClientTermination,
};
