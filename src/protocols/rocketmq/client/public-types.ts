/** The types that the package exports for RocketMQ. */
export type {
  HalfMessage,
  HalfMessageCounts,
  HalfMessagePage,
  HalfMessages,
  ListHalfMessagesOptions,
} from "./half-messages.ts";
