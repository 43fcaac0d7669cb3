import { QuireError } from "../../base/errors.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { CallLimits } from "../connection/calls.ts";
import { checkNames } from "../options/option-checks.ts";
import type { Headers, SendOptions, SendResult, TombstoneOptions } from "../produce/send-options.ts";
import { CatchUp, type CatchUpParts } from "./catch-up.ts";
import { TableFeed } from "./table-feed.ts";
import { checkTimeout, resolveTableOptions, type TableOptions } from "./table-options.ts";
import { isBeforeFence, type TableChange, type TableListener, TableRows } from "./table-rows.ts";

export interface TableWriteOptions {
  readonly headers?: Headers;
  /**
   * The time limit in milliseconds for the table to show the record, after it was acknowledged. Default:
   * `deliveryTimeoutMs`.
   */
  readonly timeoutMs?: number;
  /** Cancels the call, which then rejects with the signal's reason. The record may still be written. */
  readonly signal?: AbortSignal;
}

/** @internal */
export interface TableParts<Value, Input> extends CatchUpParts<Value> {
  send(value: Input, options: SendOptions): Promise<SendResult>;
  sendTombstone(key: string, options: TombstoneOptions): Promise<SendResult>;
}

/**
 * The newest value of each key of a topic, in memory and kept up to date. `Topic.table` creates it. It contains only
 * committed records, and is read like a `Map`, but its keys have no defined order. The values are shared, so the
 * program must not change them.
 *
 * After it has ended, the table keeps its last content. After an error, `done` rejects. If this rejection is not
 * handled, the process ends, so that no program continues with outdated values without knowing it.
 */
export class Table<Value, Input = Value> implements ReadonlyMap<string, Value>, AsyncDisposable {
  readonly topic: string;
  /**
   * Resolves when the table or its client was closed. Rejects with the error that has ended the table: a QuireError
   * such as TABLE_FULL, TOPIC_NOT_FOUND, PERMISSION_DENIED or CORRUPT_BATCH, or the error of `onInvalid`.
   */
  readonly done: Promise<void>;
  readonly #parts: TableParts<Value, Input>;
  readonly #rows: TableRows<Value>;
  readonly #feed: TableFeed<Value>;
  readonly #catchUp: CatchUp<Value>;
  readonly #listeners = new Set<TableListener<Value>>();
  /** Its reason is the error of calls after the end. */
  readonly #stop = new AbortController();
  #hasFailed = false;

  /** @internal */
  static async open<Value, Input>(
    parts: TableParts<Value, Input>,
    options: TableOptions,
  ): Promise<Table<Value, Input>> {
    const { timeoutMs, signal, ...resolved } = resolveTableOptions(options);
    const limits = { timeoutMs, ...(signal !== undefined && { signal }) };
    await parts.metadata.topic(parts.topic, limits);
    parts.closing.throwIfAborted();
    const table = new Table(parts, resolved);
    try {
      await table.sync(limits);
    } catch (error) {
      // The caller gets this error, so it must not also cause an unhandled rejection of `done`.
      table.done.catch(() => {});
      await table.close();
      throw error;
    }
    table.#catchUp.watch().catch(table.#fail);
    return table;
  }

  private constructor(
    parts: TableParts<Value, Input>,
    { bytesMax, onInvalid }: TableOptions & { readonly bytesMax: number },
  ) {
    const { topic, serializer, options, closing } = parts;
    const stop = this.#stop.signal;
    this.topic = topic;
    this.#parts = parts;
    this.#rows = new TableRows(topic, bytesMax, {
      onChange: (change) => {
        for (const listener of [...this.#listeners]) this.#call(listener, change);
      },
    });
    const warn = (error: QuireError): void =>
      options.logger.warn({ topic, error }, "the table leaves out an invalid record");
    const feed = new TableFeed(
      parts,
      { rows: this.#rows, serializer, onInvalid: onInvalid ?? warn, hasOwnOnInvalid: onInvalid !== undefined },
      stop,
    );
    this.#feed = feed;
    this.#catchUp = new CatchUp(parts, feed, this.#rows, stop);
    this.done = new Promise((resolve, reject) =>
      onAbort(stop, () => (this.#hasFailed ? reject(stop.reason) : resolve())),
    );
    onAbort(
      stop,
      onAbort(closing, () => this.#stop.abort(closing.reason)),
    );
    feed.run().catch(this.#fail);
  }

  /** The number of keys. */
  get size(): number {
    return this.#rows.size;
  }

  /** The size that counts toward `bytesMax`. */
  get bytes(): number {
    return this.#rows.bytes;
  }

  get(key: string): Value | undefined {
    return this.#rows.visible(key)?.value;
  }

  has(key: string): boolean {
    return this.#rows.visible(key) !== undefined;
  }

  *keys(): Generator<string, undefined> {
    for (const [key] of this) yield key;
  }

  *values(): Generator<Value, undefined> {
    for (const [, value] of this) yield value;
  }

  entries(): Generator<[string, Value], undefined> {
    return this.#rows.entries();
  }

  [Symbol.iterator](): Generator<[string, Value], undefined> {
    return this.entries();
  }

  forEach(visit: (value: Value, key: string, table: Table<Value, Input>) => void, thisArg?: unknown): void {
    for (const [key, value] of this) visit.call(thisArg, value, key, this);
  }

  /**
   * Calls `listener` after each change, until the returned function is called. With `existing`, it is first called for
   * every present key. The table does not wait for a promise of the listener, and writes its errors to the log. A table
   * that has fallen behind can leave out values that compaction has removed.
   */
  onChange(
    listener: (change: TableChange<Value>) => unknown,
    options: { readonly existing?: boolean } = {},
  ): () => void {
    checkNames("onChange", options, ["existing"]);
    const registered = { onChange: listener };
    if (options.existing === true)
      for (const [key, value] of this) this.#call(registered, { kind: "set", key, value, previous: undefined });
    this.#listeners.add(registered);
    return () => void this.#listeners.delete(registered);
  }

  /**
   * Writes a value. Resolves when it is acknowledged, and the table has this value or a later one. Of concurrent writes
   * to a key, the last one wins.
   *
   * @throws QuireError the errors of `Topic.send` and `sync`
   */
  set(key: string, value: Input, options: TableWriteOptions = {}): Promise<void> {
    return this.#write("set", key, options, (sendOptions) => this.#parts.send(value, { ...sendOptions, key }));
  }

  /** Writes a tombstone, even if the table lacks the key. Resolves and throws like `set`. */
  delete(key: string, options: TableWriteOptions = {}): Promise<void> {
    return this.#write("delete", key, options, (sendOptions) => this.#parts.sendTombstone(key, sendOptions));
  }

  /**
   * Resolves when the table contains every record that was acknowledged or committed before the call, by any client.
   * Default limit: `deliveryTimeoutMs`.
   *
   * @throws QuireError DEADLINE, CANCELLED if the table is closed, or the error that has ended the table
   */
  async sync(limits: CallLimits = {}): Promise<void> {
    checkNames("sync", limits, ["timeoutMs", "signal"]);
    checkTimeout(limits.timeoutMs);
    await this.#catchUp.toEnd(limits);
  }

  /** Stops following the topic. Can be called more than once. */
  async close(): Promise<void> {
    this.#stop.abort(new QuireError("CANCELLED", `the table of topic ${this.topic} is closed`));
    this.#listeners.clear();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #write(
    call: string,
    key: string,
    options: TableWriteOptions,
    send: (options: TombstoneOptions) => Promise<SendResult>,
  ): Promise<void> {
    checkNames(call, options, ["headers", "timeoutMs", "signal"]);
    checkTimeout(options.timeoutMs);
    checkKey(key);
    this.#stop.signal.throwIfAborted();
    const { timeoutMs: _, ...sendOptions } = options;
    const { headers: __, ...limits } = options;
    const known = this.#rows.rowsOf(key);
    const sent = await send(sendOptions);
    // Since partitions were added, the key may have another partition. Compaction would keep its former record for
    // ever, unless a fence follows that record.
    const ancestors = this.#feed.ancestorsOf(sent.partition);
    const former = known.filter((row) => row.partition !== sent.partition && !isBeforeFence(row, ancestors));
    const tombstones = await Promise.all(
      former.map(({ partition }) => this.#parts.sendTombstone(key, { ...sendOptions, partition })),
    );
    await Promise.all([sent, ...tombstones].map((record) => this.#catchUp.toRecord(record, limits)));
  }

  #call({ onChange }: TableListener<Value>, change: TableChange<Value>): void {
    const report = (error: unknown): void =>
      this.#parts.options.logger.error({ topic: this.topic, key: change.key, error }, "a listener of the table failed");
    try {
      const result = onChange(change);
      if (result instanceof Promise) result.catch(report);
    } catch (error) {
      report(error);
    }
  }

  readonly #fail = (error: unknown): void => {
    if (this.#stop.signal.aborted) return;
    this.#hasFailed = true;
    this.#stop.abort(error);
  };
}

/**
 * Half of a surrogate pair would be written as another character, so that `get` would not find the key.
 *
 * @throws QuireError INVALID_FIELD
 */
function checkKey(key: unknown): void {
  if (typeof key === "string" && Buffer.from(key).toString() === key) return;
  const what =
    typeof key === "string" ? "has half of a surrogate pair" : `is ${key === null ? "null" : `of type ${typeof key}`}`;
  throw new QuireError("INVALID_FIELD", `the key ${what}; the keys of a table are text`, {
    fields: [{ field: "key", description: "not text" }],
  });
}
