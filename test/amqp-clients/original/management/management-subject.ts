/** Calls the management API, mixed with AMQP methods on the same objects. */
import type { Dice } from "../../../support/finder/dice.ts";
import type { Pair } from "../../../support/finder/mismatch.ts";
import { type Match, onBoth, type Subject, type UntilAgreed } from "../../../support/finder/subject.ts";
import { until, WAIT_MS_MAX } from "../../../support/until.ts";
import { type Brokers, commandOf, ORIGINAL } from "../broker.ts";
import { MATCH, renamed } from "../renamed.ts";
import { Generator, THEMES } from "./generator.ts";
import { isExcluded, MANAGEMENT_ROWS } from "./management-rows.ts";
import { Model } from "./model.ts";
import { Side } from "./side.ts";
import { CLIENT_CONNECTION, type Step, verbOf } from "./step.ts";

const STEPS_PER_SEED = 50;

export const managementSubject = (brokers: Brokers): Subject<Step> => ({
  original: ORIGINAL,
  command: commandOf("management"),
  differences: MANAGEMENT_ROWS,
  begin: (seed, name) => new ManagementMatch(brokers, seed, name).open(),
  kindOf: (step) => (step.kind === "request" ? step.route : `${step.kind} ${step.method.kind}`),
});

class ManagementMatch implements Match<Step> {
  readonly #seed: number;
  readonly #name: string;
  readonly #sides: Pair<Side>;
  readonly #model = new Model();
  /** A broker that does not answer ends the step through its closed sockets. */
  readonly #watchdog = setTimeout(() => Object.values(this.#sides).map((side) => side.close()), 2 * WAIT_MS_MAX);
  #generator: Generator | undefined;
  #played = 0;

  constructor({ original, quire }: Brokers, seed: number, name: string) {
    this.#seed = seed;
    this.#name = name;
    this.#sides = { original: new Side(original, name), quire: new Side(quire, name) };
  }

  async open(): Promise<this> {
    await onBoth(this.#sides, (side) => side.open());
    return this;
  }

  draw(dice: Dice): Step | undefined {
    this.#generator ??= new Generator(dice, this.#model, THEMES[this.#seed % THEMES.length] ?? "topology");
    while (this.#played < STEPS_PER_SEED) {
      const step = this.#generator.next();
      if (!isExcluded(step, this.#model)) return step;
    }
    return undefined;
  }

  async play(step: Step, untilAgreed: UntilAgreed): Promise<Pair<unknown>> {
    this.#played += 1;
    this.#watchdog.refresh();
    // Shrinking can leave out the step that made this one valid.
    if (isExcluded(step, this.#model)) return { original: "skipped", quire: "skipped" };
    const answers = await this.#answers(renamed(step, MATCH, this.#name), (look) =>
      untilAgreed(async () => renamed(await look(), this.#name, MATCH)),
    );
    this.#model.answered(step, answers.original);
    return answers;
  }

  /** A read is repeated, because both brokers collect their numbers now and then. A change is followed by a census. */
  async #answers(step: Step, untilAgreed: UntilAgreed): Promise<Pair<unknown>> {
    const sides = this.#sides;
    if (step.kind === "request" && step.at[0]?.startsWith(CLIENT_CONNECTION))
      await onBoth(sides, (side) => until(() => side.listsClient(), "the API lists the client"));
    if (step.kind === "request" && verbOf(step) === "GET")
      return await untilAgreed(() => onBoth(sides, (side) => side.request(step, step.node)));
    const direct = await onBoth(sides, (side) => {
      if (step.kind === "operation") return side.operate(step);
      return step.kind === "visit" ? side.visit(step, step.node) : side.request(step, step.node);
    });
    return await untilAgreed(async () => {
      const { original, quire } = await onBoth(sides, (side) => side.census());
      return { original: { ...direct.original, ...original }, quire: { ...direct.quire, ...quire } };
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearTimeout(this.#watchdog);
    await onBoth(this.#sides, (side) => side.clear());
  }
}
