import { abortable } from "../client/abortable.js";
import type { SqlClient, SqlPool, SqlPoolClient } from "./sql-client.js";

/** Without a limit, a connection to a machine that has failed would hang until TCP gives up. */
const QUERY_MS_MAX = 30_000;

/** The connection of a relay, for its statements and its notifications. The statements thus find out when notifications can no longer arrive. */
export class RelayConnection implements SqlClient {
  readonly #client: SqlPoolClient;
  #isClosed = false;

  private constructor(client: SqlPoolClient) {
    this.#client = client;
  }

  /** `wake` is called for each notification, and when the connection breaks. */
  static async open(pool: SqlPool, channel: string, wake: () => void, signal: AbortSignal): Promise<RelayConnection> {
    const connecting = pool.connect().then((client) => {
      // Without a listener, the error of a broken connection would end the process. The next statement reports it.
      client.on("error", wake);
      client.on("notification", wake);
      return new RelayConnection(client);
    });
    try {
      const connection = await abortable(connecting, signal);
      await abortable(connection.query({ text: `LISTEN "${channel}"` }), signal);
      return connection;
    } catch (thrown) {
      connecting.then((late) => late.close()).catch(() => {});
      throw thrown;
    }
  }

  query(query: { text: string; values?: unknown[] }): ReturnType<SqlClient["query"]> {
    const limited = { ...query, query_timeout: QUERY_MS_MAX };
    return this.#client.query(limited);
  }

  /** Ends the connection. It does not return to the pool, because it listens and may be broken. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#client.release(true);
  }
}
