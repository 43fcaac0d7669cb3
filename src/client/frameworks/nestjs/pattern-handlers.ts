import { isDeepStrictEqual } from "node:util";
import type { MessageHandler } from "@nestjs/microservices";
import { refuse } from "../../options/option-checks.ts";
import { collect, type Outcome } from "./outcome.ts";
import type { QuireContext } from "./quire-context.ts";

/**
 * The handlers of one pattern. Nest chains those of an event: each calls its `next`, and joins both results. Up to Nest
 * 11.1, that join ends as soon as one observable is empty or fails, so the job would end while another handler still
 * runs, and without its error. This class keeps the chain, through which the handlers share a request scope, but takes
 * each result out of the join.
 *
 * @internal
 */
export class PatternHandlers {
  readonly isEvent: boolean;
  /** The extras `quire` of all handlers together. */
  readonly options: Readonly<Record<string, unknown>>;
  readonly #first: MessageHandler;
  readonly #outcomes = new WeakMap<QuireContext, Promise<Outcome>[]>();

  constructor(route: string, first: MessageHandler) {
    const chain: MessageHandler[] = [];
    for (let handler: MessageHandler | undefined = first; handler !== undefined; handler = handler.next)
      chain.push(handler);
    this.isEvent = first.isEventHandler === true;
    this.options = commonOptions(route, this.isEvent ? chain : [first]);
    this.#first = first;
    for (const handler of chain) {
      const { next } = handler;
      if (next !== undefined) handler.next = async (...args) => this.#start(() => next(...args), args.at(-1));
    }
  }

  /**
   * Resolves when all handlers have ended, with the first failure if there is one. Several handlers have no common
   * result.
   */
  async call(payload: unknown, context: QuireContext): Promise<Outcome> {
    const started: Promise<Outcome>[] = [];
    this.#outcomes.set(context, started);
    const outcomes = [await this.#collect(() => this.#first(payload, context), context)];
    // A handler has started the next one before it ends, so the loop reaches all of them.
    for (const outcome of started) outcomes.push(await outcome);
    return (
      outcomes.find(({ error }) => error !== undefined) ??
      (started.length === 0 ? (outcomes[0] as Outcome) : { values: [] })
    );
  }

  #start(call: () => unknown, context: QuireContext): void {
    this.#outcomes.get(context)?.push(this.#collect(call, context));
  }

  #collect(call: () => unknown, context: QuireContext): Promise<Outcome> {
    return collect(call, context.getArgs()[1], !this.isEvent);
  }
}

/**
 * The handlers of a pattern share one worker, so an option of one applies to all.
 *
 * @throws QuireError INVALID_SETTING
 */
function commonOptions(pattern: string, handlers: readonly MessageHandler[]): Record<string, unknown> {
  const options: Record<string, unknown> = {};
  for (const { extras } of handlers) {
    const own: unknown = extras?.["quire"] ?? {};
    if (typeof own !== "object")
      refuse(
        "quire",
        `the extras quire of the pattern ${pattern} are a ${typeof own}; use an object such as { concurrency: 10 }`,
      );
    for (const [name, value] of Object.entries(own as object)) {
      if (value === undefined) continue;
      if (!(name in options)) options[name] = value;
      if (isDeepStrictEqual(options[name], value)) continue;
      refuse(
        name,
        `the handlers of the pattern ${pattern} share one worker, but differ in ${name}; ` +
          "set it once, or serve them in different groups",
      );
    }
  }
  return options;
}
