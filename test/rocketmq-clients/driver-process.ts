/**
 * Calls an official client in another process. Each call is a line of JSON, and its reply has the same `id`. Calls run
 * side by side. A listener or a checker asks a `question` under the id of the call that has opened its client. A `ref`
 * is the number of an object in that process.
 */
import type { Program, ProgramOptions } from "../support/outside-clients/program.ts";
import { WAIT_MS_MAX } from "../support/until.ts";

export type Callback<Message, Verdict> = (message: Message) => Verdict | Promise<Verdict>;
type Reply<Message> =
  { id: number; result?: unknown; error?: string } | { id: number; question: number; message: Message };

export const CLIENT_TIMEOUT_MS = 3_000;
const OPENINGS_MAX = 5;

/** An error that a client has thrown. */
export class ClientError extends Error {
  /** The code of the protocol's status, which each client puts into its text. */
  readonly code = Number(/(?<=code[=:] ?|Exception: )[45]\d{4}\b|(?<=CODE: )\d+/.exec(this.message)?.[0]) || undefined;
  /** Clients wait three seconds by default, and a busy machine stalls for longer. */
  readonly isTimeout = /DEADLINE_EXCEEDED|TimeoutException|TimeoutError|(call|request) timeout/.test(this.message);
}

export class DriverProcess<Message> {
  readonly program: Program;
  readonly #calls = new Map<
    number,
    { resolve(result: unknown): void; reject(error: Error): void; callback: Callback<Message, string> | undefined }
  >();
  #opening: Promise<unknown> = Promise.resolve();

  constructor(start: (options: ProgramOptions) => Program) {
    this.program = start({
      translate: (line) => {
        if (line.startsWith("{")) void this.#handle(JSON.parse(line));
        return [];
      },
    });
  }

  /** Clients start one after the other, because many handshakes at once would exceed their timeouts. */
  protected async open(kind: string, target: { readonly topic: string }, callback?: Callback<Message, string>) {
    const opening = this.#opening.then(() =>
      repeatAfterTimeout(OPENINGS_MAX, () => this.#call<number>({ op: kind, filter: "*", ...target }, callback)),
    );
    this.#opening = Promise.allSettled([opening]);
    const client = await opening;
    return <Result>(op: string, fields: object) => this.#call<Result>({ op, client, topic: target.topic, ...fields });
  }

  #call<Result>(fields: object, callback?: Callback<Message, string>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const id = this.#calls.size;
      this.#calls.set(id, { resolve, reject, callback });
      setTimeout(() => reject(new Error(`no reply to ${JSON.stringify(fields).slice(0, 300)}`)), WAIT_MS_MAX).unref();
      this.#write({ ...fields, id });
    });
  }

  #write(call: object): void {
    this.program.write(`${JSON.stringify(call)}\n`);
  }

  async #handle(reply: Reply<Message>): Promise<void> {
    const call = this.#calls.get(reply.id);
    if ("question" in reply)
      this.#write({ id: -1, op: "answer", ref: reply.question, verdict: await call?.callback?.(reply.message) });
    else if (reply.error === undefined) call?.resolve(reply.result);
    else call?.reject(new ClientError(reply.error));
  }
}

export async function repeatAfterTimeout<Result>(
  roundsMax: number,
  run: (round: number) => Promise<Result>,
): Promise<Result> {
  for (let round = 1; ; round++) {
    try {
      return await run(round);
    } catch (error) {
      if (!(error instanceof ClientError && error.isTimeout) || round === roundsMax) throw error;
      console.log(`repeating after a timeout: ${error.message.slice(0, 160)}`);
    }
  }
}
