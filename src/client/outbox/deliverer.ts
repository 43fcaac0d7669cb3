import { QuireError, type Reason } from "../../base/errors.ts";
import { chooseRecords } from "./choose-records.ts";
import { type RecordRow, recordOf } from "./record-row.ts";
import type { ResolvedRelayOptions } from "./relay-options.ts";
import type { Delivery, OutboxState, RelayTables } from "./relay-tables.ts";
import type { TicketOutcome, Tickets } from "./tickets.ts";

/**
 * The errors that one record can cause, and that do not pass by themselves. After all others, the records are tried
 * again.
 */
const REFUSALS: ReadonlySet<Reason> = new Set([
  "TOPIC_NOT_FOUND",
  "PARTITION_NOT_FOUND",
  "PERMISSION_DENIED",
  "RECORD_TOO_LARGE",
  "BATCH_TOO_LARGE",
  "TRANSACTION_TOO_LARGE",
  "INVALID_NAME",
  "INVALID_FIELD",
  "UNSUPPORTED",
]);

/**
 * Runs deliveries: opens one in SQL, commits it in Quire, and closes it in SQL. Any relay can continue after any of
 * these steps.
 */
export class Deliverer {
  readonly #options: ResolvedRelayOptions;
  /** Halved after a refusal, until the refused record is alone, and after a delivery that takes too long. */
  #recordsMax: number;

  constructor(options: ResolvedRelayOptions) {
    this.#options = options;
    this.#recordsMax = options.recordsMax;
  }

  /** Finishes the open delivery, or runs the next one. Returns false if there was nothing to deliver. */
  async run(tables: RelayTables, tickets: Tickets, { open, newest }: OutboxState): Promise<boolean> {
    let delivery = open;
    if (delivery === undefined) {
      const recordIds = chooseRecords(await tables.candidates(this.#recordsMax));
      if (recordIds.length === 0) return false;
      // The ticket is drawn after the previous delivery was seen closed, so its offsets are the higher ones.
      delivery = { number: newest + 1, recordIds, ticket: await tickets.draw() };
      if (!(await tables.open(delivery))) return true;
    }
    await this.#finish(tables, tickets, delivery);
    return true;
  }

  async #finish(tables: RelayTables, tickets: Tickets, delivery: Delivery): Promise<void> {
    const { onError, retryMs, recordsMax } = this.#options;
    const rows = await tables.records(delivery);
    const { outcome, refusal } = await commit(tickets, delivery, rows, onError);
    if (outcome === "delivered") {
      this.#recordsMax = Math.min(recordsMax, this.#recordsMax * 2);
      await tables.close(delivery, { kind: "delivered" });
    } else if (outcome === "void" && refusal !== undefined && rows.length === 1) {
      this.#recordsMax = recordsMax;
      const isClosed = await tables.close(delivery, {
        kind: "refused",
        error: `${refusal.reason}: ${refusal.message}`,
        retryMs,
      });
      if (isClosed) onError(undeliverable(rows[0] as RecordRow, refusal));
    } else {
      if (refusal !== undefined) this.#recordsMax = Math.max(1, Math.floor(rows.length / 2));
      // `unknown` is usual for a relay that comes late, but that relay closes nothing.
      if ((await tables.close(delivery, { kind: "pending" })) && outcome === "unknown") onError(repeated(rows.length));
    }
  }
}

/**
 * After a refusal, the records are not free yet: another relay may have delivered them, or may still do so when the
 * cause has gone.
 */
async function commit(
  tickets: Tickets,
  { ticket }: Delivery,
  rows: readonly RecordRow[],
  onError: ResolvedRelayOptions["onError"],
): Promise<{ outcome: TicketOutcome; refusal?: QuireError }> {
  try {
    return { outcome: await tickets.deliver(ticket, (tx) => rows.forEach((row) => tx.add(row.topic, recordOf(row)))) };
  } catch (thrown) {
    if (!(thrown instanceof QuireError)) throw thrown;
    // Under a quota or on a slow link, a delivery of this size may exceed `deliveryTimeoutMs` in every attempt.
    if (thrown.reason === "TRANSACTION_ABORTED" && rows.length > 1) onError(thrown);
    else if (!REFUSALS.has(thrown.reason)) throw thrown;
    return { outcome: await tickets.void(ticket), refusal: thrown };
  }
}

const undeliverable = ({ id, topic }: RecordRow, cause: QuireError): QuireError =>
  new QuireError(
    cause.reason,
    `record ${id} of the outbox and the later ones for topic ${topic} wait until it is accepted or discarded: ` +
      `${cause.message}`,
    {
      details: { id, topic },
      cause,
    },
  );

const repeated = (count: number): QuireError =>
  new QuireError(
    "WRITE_OUTCOME_UNKNOWN",
    `${count} records of the outbox are sent again and may arrive twice, ` +
      "because the database was restored or copied, or its ticket topic was replaced",
  );
