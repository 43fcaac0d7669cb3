/** The parts of the package `pg` that the outbox uses. The application passes its own objects, so the outbox loads no driver. */

/** A `Client`, `PoolClient` or `Pool` of `pg`. */
export interface SqlClient {
  query(query: { text: string; values?: unknown[] }): Promise<{ readonly rows: unknown[] }>;
}

export interface SqlPoolClient extends SqlClient {
  on(event: "notification" | "error", listener: (argument: unknown) => void): unknown;
  release(destroy: boolean): void;
}

/** A `Pool` of `pg`. */
export interface SqlPool {
  connect(): Promise<SqlPoolClient>;
}

/** @internal */
export const rowsOf = async <Row>(client: SqlClient, text: string, values: unknown[] = []): Promise<Row[]> =>
  (await client.query({ text, values })).rows as Row[];
