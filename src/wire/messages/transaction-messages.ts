/** The messages of transaction.proto. */
import type { GeneratedMessage } from "./generated-message.js";

export type TransactRequest = GeneratedMessage<"TransactRequest">;
export type TransactResponse = GeneratedMessage<"TransactResponse">;
export type ProgressMessage = GeneratedMessage<"Progress">;
export type RegisterProducerRequest = GeneratedMessage<"RegisterProducerRequest">;
export type RegisterProducerResponse = GeneratedMessage<"RegisterProducerResponse">;
export type AddProgressRequest = GeneratedMessage<"AddProgressRequest">;
export type AddProgressResponse = GeneratedMessage<"AddProgressResponse">;
export type EndTransactionRequest = GeneratedMessage<"EndTransactionRequest">;
export type EndTransactionResponse = GeneratedMessage<"EndTransactionResponse">;
export type ListTransactionsResponse = GeneratedMessage<"ListTransactionsResponse">;
export type EndTransactionsRequest = GeneratedMessage<"EndTransactionsRequest">;
export type EndTransactionsResponse = GeneratedMessage<"EndTransactionsResponse">;
export type CountHalfMessagesResponse = GeneratedMessage<"CountHalfMessagesResponse">;
export type ListHalfMessagesRequest = GeneratedMessage<"ListHalfMessagesRequest">;
export type ListHalfMessagesResponse = GeneratedMessage<"ListHalfMessagesResponse">;
export type DecideHalfMessageRequest = GeneratedMessage<"DecideHalfMessageRequest">;
