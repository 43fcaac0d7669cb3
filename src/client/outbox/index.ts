/** The public interface of `quiremq/outbox`. */
export { Outbox, type OutboxOptions, type OutboxStatus, type UndeliverableRecord } from "./outbox.js";
export type { Relay } from "./relay.js";
export type { RelayOptions } from "./relay-options.js";
export type { SqlClient, SqlPool, SqlPoolClient } from "./sql-client.js";
export type { SqlTransaction } from "./sql-transaction.js";
