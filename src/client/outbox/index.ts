/** The public interface of `quiremq/outbox`. */
export { Outbox, type OutboxOptions, type OutboxStatus, type UndeliverableRecord } from "./outbox.ts";
export type { Relay } from "./relay.ts";
export type { RelayOptions } from "./relay-options.ts";
export type { SqlClient, SqlPool, SqlPoolClient } from "./sql-client.ts";
export type { SqlTransaction } from "./sql-transaction.ts";
