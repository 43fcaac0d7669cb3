import { QuireError } from "../../../base/errors.ts";
import { KIB } from "../../../base/limits.ts";
import type { Clock } from "../../../base/ports.ts";
import type { EntryKindCode } from "../../../base/records/entry-kind.ts";
import type { TopicPartition } from "../../cluster/view.ts";
import type { Leadership } from "../../replica/replica-ports.ts";
import { encodeSteps } from "../formats/steps-codec.ts";
import type { Deadlines } from "./deadlines.ts";
import type { ServedPartitions } from "./served-partitions.ts";
import { StepWriter } from "./step-writer.ts";

const ENTRY_CHARS = 256 * KIB;
/** The maximum number of steps without an outcome. */
const STEPS_MAX = 50_000;
const CONFIRM_MS_MAX = 10_000;
/** The wait of a step that holds nothing up. */
const LINGER_MS = 100;

interface Services {
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly partitions: ServedPartitions;
}

interface WrittenLog<Result> {
  readonly at: TopicPartition;
  readonly leadership: Leadership;
  readonly kind: EntryKindCode;
  /** The state that applies the steps. `results` belongs to the last applied entry. */
  readonly state: { readonly results: readonly Result[] };
}

/**
 * Writes the steps of clients' requests as JSON. Limits their number and their wait, and names the leader in errors.
 */
export class RequestedSteps<Step, Result> {
  readonly #at: TopicPartition;
  readonly #services: Services;
  readonly #writer: StepWriter<string, Result>;
  #unsettled = 0;

  constructor({ at, leadership, kind, state }: WrittenLog<Result>, services: Services) {
    this.#at = at;
    this.#services = services;
    this.#writer = new StepWriter<string, Result>(leadership, services.clock, {
      kind,
      encode: encodeSteps,
      results: () => state.results,
      sizeOf: (json) => json.length,
      entrySize: ENTRY_CHARS,
    });
  }

  /**
   * Resolves when the step is applied.
   *
   * @throws QuireError THROTTLED, WRITE_OUTCOME_UNKNOWN, and the errors of a partition that this broker does not lead
   */
  write(step: Step, { mayLinger = false } = {}): Promise<Result> {
    const { deadlines, partitions } = this.#services;
    const name = (): string => `${this.#at.topic}/${this.#at.partition}`;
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
      const done = (outcome: Result | Error): void => {
        this.#unsettled -= 1;
        if (outcome instanceof Error) reject(partitions.explain(this.#at, outcome));
        else resolve(outcome);
      };
      const json = JSON.stringify(step);
      this.#unsettled += 1;
      if (mayLinger) this.#writer.linger(json, LINGER_MS, done);
      else this.#writer.add(json, done);
    });
  }

  /** See `StepWriter.flush`. */
  flush(): void {
    this.#writer.flush();
  }
}
