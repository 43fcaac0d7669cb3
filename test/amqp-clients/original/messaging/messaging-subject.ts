/** Publishes, consumes, settles and routes on four channels, and inspects all queues after each operation. */
import type { Dice } from "../../../support/finder/dice.ts";
import type { Pair } from "../../../support/finder/mismatch.ts";
import { type Match, onBoth, type Subject, type UntilAgreed } from "../../../support/finder/subject.ts";
import { WAIT_MS_MAX } from "../../../support/until.ts";
import { type Brokers, commandOf, ORIGINAL } from "../broker.ts";
import { MATCH, renamed } from "../renamed.ts";
import { isExcluded, MESSAGING_ROWS } from "./exclusions.ts";
import { Generator } from "./generator.ts";
import { Model } from "./model.ts";
import { type Names, namesOf, type Operation, type Style, styleOf } from "./operation.ts";
import { Side } from "./side.ts";

const OPERATIONS_PER_SEED = 120;
/** Unless they are refused, these methods change no queue, so nothing needs to be inspected. */
const INERT = /\.(bind|select|qos)$/;

export const messagingSubject = (brokers: Brokers): Subject<Operation> => ({
  original: ORIGINAL,
  command: commandOf("messaging"),
  differences: MESSAGING_ROWS,
  begin: (seed, name) => new MessagingMatch(brokers, styleOf(seed), name).open(),
  kindOf: ({ method }) => method.kind,
});

class MessagingMatch implements Match<Operation> {
  readonly #name: string;
  readonly #names: Names;
  readonly #style: Style;
  readonly #sides: Pair<Side>;
  readonly #model: Model;
  /** A broker that does not answer ends the step through its closed sockets. */
  readonly #watchdog = setTimeout(() => this.#close(), 2 * WAIT_MS_MAX);
  #generator: Generator | undefined;
  #played = 0;

  constructor({ original, quire }: Brokers, style: Style, name: string) {
    this.#name = name;
    this.#style = style;
    this.#names = namesOf(name, style);
    this.#sides = { original: new Side(original, this.#names), quire: new Side(quire, this.#names) };
    this.#model = new Model(this.#names);
  }

  async open(): Promise<this> {
    await onBoth(this.#sides, (side) => side.open());
    return this;
  }

  draw(dice: Dice): Operation | undefined {
    if (this.#played >= OPERATIONS_PER_SEED) return undefined;
    this.#generator ??= new Generator(dice, this.#style, this.#model, this.#names);
    return renamed(this.#generator.next(), this.#name, MATCH);
  }

  async play(step: Operation, untilAgreed: UntilAgreed): Promise<Pair<unknown>> {
    const operation = renamed(step, MATCH, this.#name);
    const model = this.#model;
    const { original, quire } = this.#sides;
    this.#played += 1;
    this.#watchdog.refresh();
    // Shrinking can leave out the step that made this one valid.
    if (isExcluded(operation, model, this.#style)) return { original: "skipped", quire: "skipped" };
    await onBoth(this.#sides, (side) => side.perform(operation, model));
    model.answered(operation, original.received);
    const isRefused = [...original.received, ...quire.received].some(({ kind }) => kind.endsWith(".close"));
    if (INERT.test(operation.method.kind) && !isRefused) return { original: original.answers, quire: quire.answers };
    const answers = await untilAgreed(this.#looker());
    model.settled(operation, original.received, original.found);
    return answers;
  }

  /** Looks again after a new dead letter, because it may reach a queue that was inspected before its source. */
  #looker(): () => Promise<Pair<unknown>> {
    const { original, quire } = this.#sides;
    const hasQuorumQueue = this.#model.queues.values().some(({ isQuorum }) => isQuorum);
    let letterCount = 0;
    const look = async (): Promise<Pair<unknown>> => {
      if (hasQuorumQueue) await original.awaitQuorumLog();
      const answers = await onBoth(this.#sides, (side) => side.observe(this.#model, this.#played));
      if (letterCount === quire.letterCount) return answers;
      letterCount = quire.letterCount;
      return await look();
    };
    return look;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(Object.values(this.#sides).map((side) => side.clear()));
    clearTimeout(this.#watchdog);
    this.#close();
  }

  #close(): void {
    for (const side of Object.values(this.#sides)) side.close();
  }
}
