import { QuireError } from "../../../base/errors.js";
import type { Term } from "../../../base/ids.js";
import { KIB } from "../../../base/limits.js";
import type { Timer } from "../../../base/ports.js";
import type { EntryKindCode } from "../../../base/records/entry-kind.js";
import type { TopicPartition } from "../../cluster/view.js";
import type { Committed, Replica } from "../../replica/replica-ports.js";
import { encodeSteps } from "./steps-codec.js";
import type { TransactionServices } from "./transaction-services.js";

/** The approximate maximum size of an entry. */
const ENTRY_BYTES = 256 * KIB;
/** The maximum number of steps without an outcome. */
const STEPS_MAX = 50_000;
const CONFIRM_MS_MAX = 10_000;
/**
 * A step for which nobody waits is held back for this time, because a round of replication costs more than many steps.
 */
const LINGER_MS = 100;

type WriterServices = Pick<TransactionServices, "clock" | "deadlines" | "partitions">;

interface Pending<Result> {
  readonly json: string;
  readonly done: (outcome: Result | Error) => void;
}

export interface WrittenLog<Result> {
  readonly at: TopicPartition;
  readonly replica: Pick<Replica, "propose" | "role" | "term">;
  readonly kind: EntryKindCode;
  /** The state that applies the steps. `results` belongs to the last applied entry. */
  readonly state: { readonly results: readonly Result[] };
}

/**
 * Writes steps to the log of a partition, in order. The steps of one turn of the event loop share an entry. A writer
 * serves only the term in which it was created: if this broker leads again later, the objects of that term would not
 * learn of the step.
 */
export class CombiningWriter<Step, Result> {
  readonly #log: WrittenLog<Result>;
  readonly #services: WriterServices;
  readonly #term: Term;
  readonly #pending: Pending<Result>[] = [];
  #unsettled = 0;
  #isScheduled = false;
  #lingering: Timer | undefined;

  constructor(log: WrittenLog<Result>, services: WriterServices) {
    this.#log = log;
    this.#services = services;
    this.#term = log.replica.term;
  }

  /**
   * Resolves when the step is applied.
   *
   * @throws QuireError THROTTLED, NOT_READY, WRITE_OUTCOME_UNKNOWN, and the errors of a partition that this broker does
   *   not lead
   */
  write(step: Step, { mayLinger = false } = {}): Promise<Result> {
    const { deadlines, partitions } = this.#services;
    const { at } = this.#log;
    const name = (): string => `${at.topic}/${at.partition}`;
    const late = (): QuireError =>
      new QuireError(
        "WRITE_OUTCOME_UNKNOWN",
        `${name()} did not confirm a change within ${CONFIRM_MS_MAX} ms; repeating it does no harm`,
      );
    return deadlines.within<Result>(CONFIRM_MS_MAX, late, (resolve, reject) => {
      if (this.#unsettled >= STEPS_MAX) {
        const message = `${STEPS_MAX} changes wait for ${name()}, which is the limit; try again in a moment`;
        return reject(new QuireError("THROTTLED", message, { details: { limit: STEPS_MAX }, retryAfterMs: 100 }));
      }
      this.#unsettled += 1;
      this.#pending.push({
        json: JSON.stringify(step),
        done: (outcome) => (outcome instanceof Error ? reject(partitions.explain(at, outcome)) : resolve(outcome)),
      });
      this.#schedule(mayLinger);
    });
  }

  #schedule(mayLinger: boolean): void {
    const { clock } = this.#services;
    if (this.#isScheduled) return;
    this.#isScheduled = !mayLinger;
    if (mayLinger) this.#lingering ??= clock.after(LINGER_MS, () => this.flush());
    else clock.soon(() => this.flush());
  }

  /** Proposes the waiting steps now, so that they precede all steps that other writers of this log get later. */
  flush(): void {
    this.#isScheduled = false;
    this.#lingering?.cancel();
    this.#lingering = undefined;
    while (this.#pending.length > 0) {
      let count = 0;
      for (let bytes = 0; count < this.#pending.length && bytes < ENTRY_BYTES; count++)
        bytes += (this.#pending[count] as Pending<Result>).json.length;
      this.#propose(this.#pending.splice(0, count));
    }
  }

  #propose(steps: readonly Pending<Result>[]): void {
    const { replica, kind, state } = this.#log;
    const settle = (outcome: Committed | Error): void => {
      this.#unsettled -= steps.length;
      steps.forEach(({ done }, at) => done(outcome instanceof Error ? outcome : (state.results[at] as Result)));
    };
    // A replica that does not lead refuses the entry itself, and names the leader.
    if (replica.role === "leader" && replica.term !== this.#term) settle(termEnded(this.#log.at));
    else replica.propose({ kind, body: encodeSteps(steps.map(({ json }) => json)) }, settle);
  }
}

const termEnded = ({ topic, partition }: TopicPartition): QuireError =>
  new QuireError(
    "NOT_READY",
    `${topic}/${partition} has had an election while a change was waiting; try again in a moment`,
    { retryAfterMs: 20 },
  );
