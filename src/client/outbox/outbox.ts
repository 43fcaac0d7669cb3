import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { checkNames, checkNumber, refuse } from "../options/option-checks.ts";
import type { Key } from "../produce/send-options.ts";
import type { Quire } from "../quire.ts";
import type { Topic } from "../topic.ts";
import { Transaction, type TransactionSendOptions } from "../transaction/transaction.ts";
import { rowValues, WRITTEN_COLUMNS, WRITTEN_VALUES } from "./record-row.ts";
import { Relay } from "./relay.ts";
import { type RelayOptions, resolveRelayOptions } from "./relay-options.ts";
import { rowsOf, type SqlClient, type SqlPool } from "./sql-client.ts";
import { libraryOf } from "./sql-libraries.ts";
import { type SqlTransaction, statementRunner } from "./sql-transaction.ts";
import { tableDefinition } from "./table-definition.ts";
import { type TableNames, tableNames } from "./table-names.ts";

export interface OutboxOptions {
  /** The table, as `NAME` or `SCHEMA.NAME`. Upper and lower case differ. Default: `quire_outbox`. */
  readonly table?: string;
  /** Whether each commit wakes the relay with NOTIFY. Without it, records wait up to `pollMs`. Default: true. */
  readonly notify?: boolean;
}

/** A record that Quire has refused. It stays in the table, and the later records of its topic wait behind it. */
export interface UndeliverableRecord {
  /** The column `id` of its row. */
  readonly id: string;
  readonly topic: string;
  /** The reason and the message of the refusal. */
  readonly error: string;
}

export interface OutboxStatus {
  /** The number of committed records that are not delivered yet, including undeliverable ones. */
  readonly pending: number;
  /** The age in milliseconds of the oldest of them, or 0. */
  readonly oldestPendingMs: number;
  /** At most 1,000. */
  readonly undeliverable: readonly UndeliverableRecord[];
}

/** Keeps the compiler from widening `Value` to fit a wrong value. */
type Exactly<Value> = [Value][Value extends unknown ? 0 : never];

const PARTITION = { value: 0, min: 0, max: 2 ** 31 - 1 };

/**
 * A table in PostgreSQL whose records reach Quire if and only if the SQL transaction that has written them commits. It
 * holds no connection.
 */
export class Outbox {
  readonly #names: TableNames;
  readonly #insert: string;

  /** @throws QuireError INVALID_SETTING */
  constructor(options: OutboxOptions = {}) {
    checkNames("Outbox", options, ["table", "notify"]);
    const { table = "quire_outbox", notify = true } = options;
    if (typeof notify !== "boolean") refuse("notify", `notify is ${JSON.stringify(notify)}; use true or false`);
    this.#names = tableNames(table);
    const insert = `INSERT INTO ${this.#names.records} (${WRITTEN_COLUMNS}) SELECT ${WRITTEN_VALUES}
      WHERE coalesce($8::text = txid_current()::text, true) RETURNING ''::text AS id`;
    this.#insert = notify
      ? `WITH inserted AS (${insert}) SELECT pg_notify('${this.#names.channel}', '')::text AS id FROM inserted`
      : insert;
  }

  /** The SQL that `install` runs, for a migration tool. */
  get definition(): string {
    return tableDefinition(this.#names);
  }

  /** Creates the tables unless they exist. Several processes may call it at the same time. */
  async install(database: SqlClient): Promise<void> {
    refuseLibrary("install", database);
    await database.query({ text: this.definition });
  }

  /**
   * Writes a record in an open SQL transaction. The topic's serializer and schema apply now. No broker is asked.
   *
   * @throws QuireError the errors of `Transaction.send`, which leave the SQL transaction usable; otherwise the error of
   *   the database library
   */
  async send<Value, Input = Value>(
    transaction: SqlTransaction,
    topic: Topic<Value, Input>,
    value: Exactly<Input>,
    options: TransactionSendOptions = {},
  ): Promise<void> {
    await this.#write(transaction, (tx) => tx.send<Value, Input>(topic, value, options));
  }

  /** Writes a tombstone, like `Topic.sendTombstone`. @throws QuireError the errors of `send` */
  async sendTombstone<Value, Input = Value>(
    transaction: SqlTransaction,
    topic: Topic<Value, Input>,
    key: Key,
    options: Omit<TransactionSendOptions, "key"> = {},
  ): Promise<void> {
    await this.#write(transaction, (tx) => tx.sendTombstone(topic, key, options));
  }

  /**
   * Starts to deliver the records. Any number of processes may do so: one of them delivers, and another takes over when
   * it fails. The relay keeps one connection of the pool, and closes with `quire`. It survives all failures after its
   * start, and reports them to `onError`.
   *
   * @throws QuireError INVALID_SETTING, PERMISSION_DENIED; or the error of `pg`, for example
   *   if the tables do not exist
   */
  async relay(quire: Quire, pool: SqlPool, options: RelayOptions = {}): Promise<Relay> {
    if (typeof quire?.transaction !== "function")
      refuse("quire", "the first argument of relay must be the result of connect");
    refuseLibrary("relay", pool);
    if (typeof pool?.connect !== "function" || "escapeLiteral" in pool)
      refuse("pool", "the second argument of relay must be a Pool of pg, not a client");
    return await Relay.start(quire, pool, this.#names, resolveRelayOptions(options));
  }

  /** Returns what waits in the outbox, for health checks and alerts. */
  async status(database: SqlClient): Promise<OutboxStatus> {
    refuseLibrary("status", database);
    const { records } = this.#names;
    const [totals] = await rowsOf<{ pending: string; age: string | null }>(
      database,
      `SELECT count(*)::text AS pending, (extract(epoch FROM clock_timestamp() - min(created_at)) * 1000)::bigint::text AS age
       FROM ${records} WHERE delivered_at IS NULL`,
    );
    const undeliverable = await rowsOf<UndeliverableRecord>(
      database,
      `SELECT id::text, topic, error FROM ${records} WHERE retry_at IS NOT NULL ORDER BY position LIMIT 1000`,
    );
    return { pending: Number(totals?.pending), oldestPendingMs: Number(totals?.age ?? 0), undeliverable };
  }

  /**
   * Deletes an undeliverable record, so that the later ones of its topic go on. Returns false if no undeliverable
   * record has this id.
   */
  async discard(database: SqlClient, id: string): Promise<boolean> {
    refuseLibrary("discard", database);
    if (typeof id !== "string" || !/^\d{1,18}$/.test(id))
      refuse("id", `id is ${JSON.stringify(id)}; use the id of an undeliverable record from status`);
    return (
      (
        await rowsOf(
          database,
          `DELETE FROM ${this.#names.records} WHERE id = $1 AND retry_at IS NOT NULL RETURNING 1`,
          [id],
        )
      ).length > 0
    );
  }

  /**
   * The relay sends the record in a transaction, so the same checks apply here, while the application can still roll
   * back.
   */
  async #write(transaction: SqlTransaction, stage: (tx: Transaction) => void): Promise<void> {
    const sql = statementRunner(transaction);
    const tx = new Transaction();
    stage(tx);
    for (const record of tx.records) checkSize(record);
    const validation = tx.validated();
    // The row would commit on its own if the transaction has ended. A caller that does not wait may end it during an
    // asynchronous validation, and some libraries still run statements during or after their rollback. Two statements
    // see the same id only within one transaction.
    const mayHaveEnded = validation !== undefined || !sql.isOpen;
    const [[current]] = mayHaveEnded
      ? await Promise.all([sql.rows("SELECT txid_current()::text AS id", []), validation])
      : [[]];
    for (const { topic, request } of tx.records) {
      if (request.partition !== undefined) checkNumber("partition", request.partition, PARTITION);
      if ((await sql.rows(this.#insert, [...rowValues(topic, request), current?.id ?? null])).length > 0) continue;
      throw new QuireError(
        "INVALID_TRANSACTION",
        "the record is not written, because its SQL transaction has ended or never began; " +
          "call send after BEGIN, and await it before COMMIT",
      );
    }
  }
}

function refuseLibrary(method: string, database: unknown): void {
  const library = libraryOf(database);
  if (library !== undefined)
    refuse("pool", `${method} cannot use ${library.name}; pass a Pool of pg for the same database`);
}

/**
 * The client may not know the topic's limit, and a record that the relay cannot deliver must be refused here. The usual
 * limit therefore applies to all topics.
 */
function checkSize(record: Transaction["records"][number]): void {
  const limit = limits.recordBytes;
  if (record.bytes > limit) record.dropTraceHeaders();
  if (record.bytes <= limit) return;
  const message =
    `a record of ${record.bytes} bytes is too large for the outbox; the limit is ${limit}; ` +
    "store large data elsewhere and send its location";
  throw new QuireError("RECORD_TOO_LARGE", message, { details: { bytes: record.bytes, limit } });
}
