/**
 * The parts of the package `pg` that the outbox uses. The application passes its own objects, so the outbox loads no
 * driver.
 */

/** A `Client`, `PoolClient` or `Pool` of `pg`. */
export interface SqlClient {
  query(query: { text: string; values?: unknown[] }): Promise<{ readonly rows: unknown[] }>;
  /** `T` within a transaction. Only the clients of recent versions of `pg` have it. */
  getTransactionStatus?(): string | null;
}

export interface SqlPoolClient extends SqlClient {
  on(event: "notification" | "error", listener: (argument: unknown) => void): unknown;
  release(destroy: boolean): void;
}

/** A `Pool` of `pg`. */
export interface SqlPool {
  connect(): Promise<SqlPoolClient>;
}

/**
 * Takes the place of the application's type parsers. In binary mode, `pg` passes bytes, and those of a text are its
 * UTF-8.
 */
const TEXT_PARSERS = { getTypeParser: () => String };

/**
 * Returns the rows of a statement, whatever the application has configured. The statement must therefore cast each
 * column that is used to text, in a form that no setting of the session changes, and name it with one word, because
 * some applications convert names to camel case.
 *
 * @internal
 */
export async function rowsOf<Row>(client: SqlClient, text: string, values: unknown[] = []): Promise<Row[]> {
  const query = { text, values, types: TEXT_PARSERS };
  return (await client.query(query)).rows as Row[];
}
