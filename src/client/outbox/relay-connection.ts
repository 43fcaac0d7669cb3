import { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { abortable } from "../../base/waiting.ts";
import type { SqlClient, SqlPool, SqlPoolClient } from "./sql-client.ts";

/** Without a limit, a connection to a machine that has failed would hang until TCP gives up. */
const QUERY_MS_MAX = 30_000;

/**
 * The connection of a relay, for its statements and its notifications. The statements thus find out when notifications
 * can no longer arrive.
 */
export class RelayConnection implements SqlClient {
  readonly #client: SqlPoolClient;
  readonly #clock: Clock;
  /** Aborted when no statement can get an answer any more. */
  readonly #ended = new AbortController();
  #isClosed = false;

  private constructor(client: SqlPoolClient, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
  }

  /** `wake` is called for each notification, and when the connection breaks. */
  static async open(
    pool: SqlPool,
    channel: string,
    wake: () => void,
    clock: Clock,
    signal: AbortSignal,
  ): Promise<RelayConnection> {
    const connecting = pool.connect().then((client) => {
      // Without a listener, the error of a broken connection would end the process. The next statement reports it.
      client.on("error", wake);
      client.on("notification", wake);
      return new RelayConnection(client, clock);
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

  /** @throws QuireError DEADLINE; or the error of `pg` */
  async query(query: { text: string; values?: unknown[] }): ReturnType<SqlClient["query"]> {
    const { signal } = this.#ended;
    signal.throwIfAborted();
    const timer = this.#clock.after(QUERY_MS_MAX, () => this.#ended.abort(unanswered()));
    // `query_timeout` replaces a shorter limit of the application's pool. It cannot replace the timer, because `pg`
    // ignores it before 8.13.
    const limited = { ...query, query_timeout: QUERY_MS_MAX };
    try {
      return await abortable(this.#client.query(limited), signal);
    } finally {
      timer.cancel();
    }
  }

  /** Ends the connection. It does not return to the pool, because it listens and may be broken. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#ended.abort(new QuireError("CANCELLED", "the relay has closed its connection"));
    this.#client.release(true);
  }
}

const unanswered = (): QuireError =>
  new QuireError("DEADLINE", `PostgreSQL has not answered the relay within ${QUERY_MS_MAX} ms; check the database`);
