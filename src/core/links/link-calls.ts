import { QuireError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Clock, Random } from "../../base/ports.ts";

export interface LinkCallsOptions<Request, Answer> {
  /** Returns false if the note was dropped immediately. */
  readonly send: (to: NodeId, note: string) => boolean;
  /** Answers the request of another broker. A refusal is part of the answer, so this never rejects. */
  readonly answer: (request: Request) => Promise<Answer>;
  readonly clock: Clock;
  readonly random: Random;
}

type Note<Request, Answer> =
  { readonly id: string; readonly request: Request } | { readonly id: string; readonly answer: Answer };

/**
 * Small requests and their answers, as JSON on the control streams of the links. They share the messages of the
 * replicas, and cost a fraction of a unary call. A request or its answer may be lost.
 */
export class LinkCalls<Request, Answer> {
  readonly #options: LinkCallsOptions<Request, Answer>;
  readonly #waiting = new Map<string, (answer: Answer) => void>();
  /** Makes the ids unique. An answer to the former process of this broker may still arrive. */
  #prefix: string | undefined;
  #count = 0;

  constructor(options: LinkCallsOptions<Request, Answer>) {
    this.#options = options;
  }

  /** @throws QuireError BROKER_UNREACHABLE, DEADLINE */
  call(to: NodeId, request: Request, timeoutMs: number): Promise<Answer> {
    const { send, clock, random } = this.#options;
    this.#prefix ??= random.uuid();
    const id = `${this.#prefix} ${++this.#count}`;
    return new Promise((resolve, reject) => {
      if (!send(to, JSON.stringify({ id, request })))
        throw new QuireError("BROKER_UNREACHABLE", `broker ${to} is not connected`, { details: { nodeId: to } });
      const timer = clock.after(timeoutMs, () => {
        this.#waiting.delete(id);
        reject(new QuireError("DEADLINE", `broker ${to} did not answer within ${Math.round(timeoutMs)} ms`));
      });
      this.#waiting.set(id, (answer) => {
        this.#waiting.delete(id);
        timer.cancel();
        resolve(answer);
      });
    });
  }

  received(from: NodeId, text: string): void {
    const { send, answer } = this.#options;
    const note = JSON.parse(text) as Note<Request, Answer>;
    if ("answer" in note) this.#waiting.get(note.id)?.(note.answer);
    else void answer(note.request).then((answered) => send(from, JSON.stringify({ id: note.id, answer: answered })));
  }
}
