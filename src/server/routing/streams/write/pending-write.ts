import { QuireError } from "../../../../base/errors.ts";
import type { PartitionInfo, TopicInfo } from "../../../../core/cluster/view.ts";
import { distributeRecords } from "../../append.ts";
import type { PartitionRecords } from "../../plain-record.ts";
import type { Routing } from "../../routing.ts";
import type { WrittenPart } from "../write.ts";
import type { Outcome, Part, PartTerms } from "./part.ts";
import { type EncodedPart, encodeAgain, recordsOf } from "./shared-batch.ts";
import type { WriteQueue } from "./write-queue.ts";
import type { Writer } from "./writer.ts";

/** Lacks the plain records, which would keep the client's whole message in memory. */
interface QueuedPart extends Omit<PartitionRecords, "records"> {
  readonly encoded: EncodedPart;
  readonly queue: WriteQueue;
}

interface WriteTerms extends Pick<PartTerms, "lane" | "link" | "timeoutMs" | "sharesRounds" | "endsIfStranded"> {
  /** See `WriteOptions`. */
  readonly mayOverflow: boolean | undefined;
  readonly resolve: (parts: readonly WrittenPart[]) => void;
}

/** @throws QuireError SHUTTING_DOWN */
export const queuedPart = (
  writer: Writer,
  { name, assignments }: TopicInfo,
  { partition, positions, routedBy }: PartitionRecords,
  encoded: EncodedPart,
): QueuedPart => ({
  partition,
  positions,
  routedBy,
  encoded,
  queue: writer.queueOf(name, assignments[partition] as PartitionInfo),
});

/** Adds the parts of one write to their queues, follows them across fences, and collects their outcomes. */
export class PendingWrite {
  onAnswered: (() => void) | undefined;
  readonly #routing: Routing;
  readonly #topic: string;
  readonly #terms: WriteTerms;
  readonly #beganMs: number;
  readonly #added: { readonly queue: WriteQueue; readonly part: Part }[] = [];
  readonly #written: WrittenPart[] = [];
  #open = 0;

  constructor(routing: Routing, topic: string, terms: WriteTerms) {
    this.#routing = routing;
    this.#topic = topic;
    this.#terms = terms;
    this.#beganMs = routing.clock.monotonicMs();
  }

  begin(parts: readonly QueuedPart[]): void {
    for (const part of parts) this.#add(part, this.#written.length++, this.#terms.timeoutMs);
  }

  /** Refuses the parts that are not sent. */
  withdraw(why: QuireError): void {
    for (const { queue, part } of this.#added) queue.withdraw(part, why);
  }

  /** @param at the place of the part's outcome */
  #add({ partition, positions: given, routedBy, encoded, queue }: QueuedPart, at: number, timeoutMs: number): void {
    const { lane, link, sharesRounds, endsIfStranded, mayOverflow, resolve } = this.#terms;
    let positions = given;
    const done = (outcome: Outcome): void => {
      this.#written[at] = { partition, positions, outcome };
      if (--this.#open > 0) return;
      resolve(this.#written);
      this.onAnswered?.();
    };
    const onOverflow = (places: readonly number[], outcome: QuireError): void => {
      const refused = new Set(places);
      this.#written.push({ partition, positions: positions.filter((_, place) => refused.has(place)), outcome });
      positions = positions.filter((_, place) => !refused.has(place));
    };
    const placeAgain = (refused: EncodedPart): void => {
      const parts = this.#divide(refused, partition, positions);
      if (parts instanceof QuireError) {
        link?.fail();
        return done(parts);
      }
      const leftMs = Math.max(1, this.#beganMs + this.#terms.timeoutMs - this.#routing.clock.monotonicMs());
      this.#open -= 1;
      parts.forEach((part, n) => this.#add(part, n === 0 ? at : this.#written.length++, leftMs));
    };
    const terms = {
      lane,
      link,
      timeoutMs,
      sharesRounds,
      endsIfStranded,
      routedBy,
      onOverflow: mayOverflow ? onOverflow : undefined,
      placeAgain: routedBy === undefined ? undefined : placeAgain,
    };
    this.#open += 1;
    this.#added.push({ queue, part: queue.add(encoded, terms, done) });
  }

  /** Distributes the records of a part by the present view. Those without a key stay in `keyless`. */
  #divide(refused: EncodedPart, keyless: number, positions: readonly number[]): QueuedPart[] | QuireError {
    const { view, writer } = this.#routing;
    // The queue has just found its partition in the view.
    const topic = view.topic(this.#topic) as TopicInfo;
    try {
      const options = { keyless, queuedBy: writer.queuedByOf(topic) };
      return distributeRecords(this.#routing, topic.name, recordsOf(refused), options).map((part) => {
        const inWrite = { ...part, positions: part.positions.map((place) => positions[place] as number) };
        return queuedPart(writer, topic, inWrite, encodeAgain(part.records));
      });
    } catch (thrown) {
      if (thrown instanceof QuireError) return thrown;
      throw thrown;
    }
  }
}
