import { refuse } from "../options/option-checks.ts";
import { rowsOf, type SqlClient } from "./sql-client.ts";
import { type LibraryTransaction, libraryOf, type TextValues } from "./sql-libraries.ts";

/**
 * A transaction of Prisma, Drizzle, Kysely, Knex or TypeORM, or the client of `pg` on which a transaction has begun.
 */
export type SqlTransaction = SqlClient | LibraryTransaction;

/** Runs statements in the application's transaction. @internal */
export interface StatementRunner {
  /** Whether the connection has reported an open transaction. False if that is unknown. */
  readonly isOpen: boolean;
  /** Takes the statements of `SqlLibrary.run`. */
  rows(text: string, values: TextValues): Promise<{ readonly id: string }[]>;
}

/** @throws QuireError INVALID_SETTING @internal */
export function statementRunner(given: SqlTransaction): StatementRunner {
  const library = libraryOf(given);
  if (library === undefined) return pgRunner(given as SqlClient);
  const { name, source } = library;
  if (!library.isTransaction(given))
    refuse(
      "client",
      `the first argument is not an open transaction of ${name}, and would commit the record on its own; ` +
        `pass ${source}`,
    );
  return {
    isOpen: false,
    async rows(text, values) {
      const result = await library.run(given as LibraryTransaction, text, values);
      const rows: unknown = Array.isArray(result) ? result : Object(result).rows;
      if (Array.isArray(rows) && rows.every((row) => typeof row?.id === "string")) return rows;
      return refuse(
        "client",
        `${name} has returned rows in an unknown form; let its hooks leave the results of raw statements unchanged`,
      );
    },
  };
}

function pgRunner(client: SqlClient): StatementRunner {
  if (typeof client?.query !== "function" || "idleCount" in client)
    refuse(
      "client",
      "the first argument must be a transaction of Prisma, Drizzle, Kysely, Knex or TypeORM, " +
        "or the pg client on which the transaction has begun; " +
        "a pool would commit the record on its own",
    );
  return { isOpen: client.getTransactionStatus?.() === "T", rows: (text, values) => rowsOf(client, text, values) };
}
