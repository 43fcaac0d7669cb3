import type { RocketmqHandlers } from "./edge.js";

/** The handler of each method. The server answers all other methods with NOT_IMPLEMENTED. */
export const handlers: RocketmqHandlers = {
  // Producers.
  // Transactions.
  // Consumers.
};
