import { QuireError } from "../../base/errors.ts";
import type { Candidate } from "./choose-records.ts";
import { decodedRow, READ_COLUMNS, type RecordRow, type SelectedRow } from "./record-row.ts";
import { rowsOf, type SqlClient } from "./sql-client.ts";
import type { TableNames } from "./table-names.ts";
import type { Ticket } from "./tickets.ts";

/** Records that are delivered in one transaction of Quire. */
export interface Delivery {
  readonly number: number;
  readonly recordIds: readonly string[];
  readonly ticket: Ticket;
}

export interface OutboxState {
  readonly ticketTopic: string;
  /** The number of the newest delivery. */
  readonly newest: number;
  /** The newest delivery, unless it is closed. */
  readonly open: Delivery | undefined;
  /** The relay that has or last had the lease, or null. */
  readonly relay: string | null;
  readonly leaseLeftMs: number;
}

/** What closing a delivery does with its records. */
export type Closing =
  | { readonly kind: "delivered" }
  | { readonly kind: "pending" }
  | { readonly kind: "refused"; readonly error: string; readonly retryMs: number };

type StateRow = Record<"topic" | "delivery" | "ticket" | "topicid" | "lease", string> &
  Record<"ids" | "relay", string | null>;

const MS = "interval '1 millisecond'";

/**
 * The statements of a relay. Each is a transaction of its own, so a paused relay holds no lock. Those that change a
 * delivery name its number, so they have no effect if they come late.
 */
export class RelayTables {
  readonly #client: SqlClient;
  readonly #names: TableNames;

  constructor(client: SqlClient, names: TableNames) {
    this.#client = client;
    this.#names = names;
  }

  async state(): Promise<OutboxState> {
    const { state } = this.#names;
    const [row] = await this.#rows<StateRow>(
      `SELECT ticket_topic AS topic, delivery::text, array_to_string(record_ids, ',') AS ids, ticket::text, ticket_topic_id AS topicid, relay,
         ceil(extract(epoch FROM greatest(lease_until, now()) - now()) * 1000)::bigint::text AS lease FROM ${state}`,
    );
    if (row === undefined)
      throw new QuireError(
        "INVALID_SETTING",
        `table ${state} has lost its row; insert one with a new topic name as ticket_topic`,
      );
    const newest = Number(row.delivery);
    const ticket = { topicId: row.topicid, offset: Number(row.ticket) };
    const open = row.ids === null ? undefined : { number: newest, recordIds: row.ids.split(","), ticket };
    return { ticketTopic: row.topic, newest, open, relay: row.relay, leaseLeftMs: Number(row.lease) };
  }

  /** Takes or renews the lease. Returns false if another relay has it. */
  lease(relay: string, leaseMs: number): Promise<boolean> {
    return this.#changes(
      `UPDATE ${this.#names.state} SET relay = $1, ` +
        `lease_until = now() + $2 * ${MS} WHERE relay = $1 OR lease_until <= now() RETURNING 1`,
      [relay, leaseMs],
    );
  }

  async release(relay: string): Promise<void> {
    await this.#rows(`UPDATE ${this.#names.state} SET relay = NULL, lease_until = '-infinity' WHERE relay = $1`, [
      relay,
    ]);
  }

  /**
   * Returns the first pending records, except those of topics that wait for a retry. There is no cursor, which a late
   * commit could fall behind.
   */
  async candidates(count: number): Promise<Candidate[]> {
    const { records } = this.#names;
    const rows = await this.#rows<{ id: string; bytes: string; refused: string }>(
      `SELECT id::text, (retry_at IS NOT NULL)::text AS refused,
         (coalesce(octet_length(key), 0) + coalesce(octet_length(value), 0) + octet_length(headers::text))::text AS bytes
       FROM ${records} WHERE delivered_at IS NULL AND topic <> ALL (ARRAY(SELECT topic FROM ${records} WHERE retry_at > now()))
       ORDER BY position LIMIT $1`,
      [count],
    );
    return rows.map(({ id, bytes, refused }) => ({ id, bytes: Number(bytes), wasRefused: refused === "true" }));
  }

  /**
   * Opens the next delivery. Returns false if another relay has done so. The commit is synchronous, because a forgotten
   * delivery would be repeated.
   */
  open({ number, recordIds, ticket }: Delivery): Promise<boolean> {
    return this.#changes(
      `UPDATE ${this.#names.state} SET delivery = $1, record_ids = $2, ticket = $3, ticket_topic_id = $4 WHERE delivery = $1::bigint - 1 AND record_ids IS NULL
       RETURNING CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END`,
      [number, recordIds, ticket.offset, ticket.topicId],
    );
  }

  async records({ recordIds }: Delivery): Promise<RecordRow[]> {
    const rows = await this.#rows<SelectedRow>(
      `SELECT ${READ_COLUMNS} FROM ${this.#names.records} WHERE id = ANY ($1) ORDER BY position`,
      [recordIds],
    );
    return rows.map(decodedRow);
  }

  /** Returns false if another relay has closed the delivery. */
  close({ number, recordIds }: Delivery, closing: Closing): Promise<boolean> {
    const { state, records } = this.#names;
    const close =
      `UPDATE ${state} SET record_ids = NULL, ticket = NULL, ` +
      "ticket_topic_id = NULL WHERE delivery = $1 AND record_ids IS NOT NULL RETURNING 1";
    if (closing.kind === "pending") return this.#changes(close, [number]);
    const [change, values] =
      closing.kind === "delivered"
        ? ["delivered_at = now(), error = NULL, retry_at = NULL", []]
        : [`error = $3, retry_at = now() + $4 * ${MS}`, [closing.error.replaceAll("\0", ""), closing.retryMs]];
    return this.#changes(
      `WITH closed AS (${close}), changed AS (UPDATE ${records} SET ${change} ` +
        "WHERE id = ANY ($2) AND EXISTS (SELECT FROM closed)) SELECT FROM closed",
      [number, recordIds, ...values],
    );
  }

  /** Deletes up to `count` records that were delivered more than `keepMs` ago. Returns their number. */
  async cleanUp(keepMs: number, count: number): Promise<number> {
    const { records } = this.#names;
    const oldest = `SELECT id FROM ${records} WHERE delivered_at <= now() - $1 * ${MS} ORDER BY delivered_at LIMIT $2`;
    return (await this.#rows(`DELETE FROM ${records} WHERE id = ANY (ARRAY(${oldest})) RETURNING 1`, [keepMs, count]))
      .length;
  }

  #rows<Row>(text: string, values: unknown[] = []): Promise<Row[]> {
    return rowsOf<Row>(this.#client, text, values);
  }

  async #changes(text: string, values: unknown[]): Promise<boolean> {
    return (await this.#rows(text, values)).length > 0;
  }
}
