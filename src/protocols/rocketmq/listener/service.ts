import { queryAssignment, receiveMessage } from "./consume/receive.ts";
import { ackMessage, changeInvisibleDuration, forwardToDeadLetters } from "./consume/settle.ts";
import type { RocketmqHandlers } from "./edge.ts";
import { recallMessage } from "./recall.ts";
import { queryRoute } from "./route.ts";
import { sendMessage } from "./send-message.ts";
import { heartbeat, notifyClientTermination, telemetry } from "./telemetry.ts";
import { endTransaction } from "./transactions.ts";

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
