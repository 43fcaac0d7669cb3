import type { QuireError } from "../../base/errors.ts";
import { titleOf } from "../../base/topics/display-name.ts";
import type { QueueDescription } from "../../client/index.ts";
import type { SourceTopic } from "./mirror-source.ts";

export interface Problem {
  /** What is not copied, such as `orders/3` or `group billing`. */
  readonly subject: string;
  readonly error: QuireError;
}

/** The number of notices that are remembered. After that many, one may be told again. */
const NOTICES_MAX = 100_000;

export const queueSubject = ({ topic, group }: Pick<QueueDescription, "topic" | "group">): string =>
  `queue group ${group} of ${topic}`;

/** A topic, its partition, its end or its queue groups. */
const TOPIC_SUBJECT = /^(?:end of |queue groups? (?:\S+ )?of )?([\w.-]+)(?:\/\d+)?$/;

/**
 * The problems of a mirror, and the things that it leaves out on purpose. Tells each once, although every round finds
 * it again.
 */
export class Findings {
  readonly #tell: (line: string) => void;
  readonly #problems = new Map<string, QuireError>();
  readonly #notices = new Set<string>();
  #titles: ReadonlyMap<string, string> = new Map();
  #queueTitles: ReadonlyMap<string, string> = new Map();
  #isClosed = false;

  constructor(tell: (line: string) => void) {
    this.#tell = tell;
  }

  get problems(): Problem[] {
    return [...this.#problems].map(([subject, error]) => ({ subject, error }));
  }

  /** Learns the topics of queues that have other names. Subjects stay as they are, because programs read them. */
  nameTopics(topics: readonly Pick<SourceTopic, "name" | "display">[]): void {
    this.#titles = new Map(
      topics.flatMap(({ name, display }) =>
        display?.vhost && display.name !== name ? [[name, titleOf({ topic: name, display })] as const] : [],
      ),
    );
  }

  /** Learns the queue groups that serve queues. Their names are generated even if their topics have the queue's. */
  nameQueues(queues: readonly Pick<QueueDescription, "topic" | "group" | "display">[]): void {
    const served = queues.filter(({ display }) => display?.vhost);
    this.#queueTitles = new Map(served.map((queue) => [queueSubject(queue), titleOf(queue)]));
  }

  /** Returns a subject in the words of users. */
  titleOf(subject: string): string {
    return this.#queueTitles.get(subject) ?? this.#titles.get(TOPIC_SUBJECT.exec(subject)?.[1] ?? "") ?? subject;
  }

  has(subject: string): boolean {
    return this.#problems.has(subject);
  }

  problem(subject: string, error: QuireError): void {
    if (this.#isClosed) return;
    const known = this.#problems.get(subject);
    this.#problems.set(subject, error);
    // An outage takes many forms, which are all the same news.
    const isSame =
      known !== undefined && (known.reason === error.reason || (known.retry !== "never" && error.retry !== "never"));
    if (!isSame) this.#tell(`${this.titleOf(subject)}: ${error.message}`);
  }

  solved(subject: string): void {
    if (!this.#isClosed && this.#problems.delete(subject)) this.#tell(`${this.titleOf(subject)}: works again`);
  }

  /** Drops the problems of subjects that are no longer mirrored. */
  forget(isGone: (subject: string) => boolean): void {
    if (!this.#isClosed)
      for (const subject of this.#problems.keys()) if (isGone(subject)) this.#problems.delete(subject);
  }

  notice(subject: string, text: string): void {
    const line = `${this.titleOf(subject)}: ${text}`;
    if (this.#isClosed || this.#notices.has(line)) return;
    if (this.#notices.size >= NOTICES_MAX) this.#notices.clear();
    this.#notices.add(line);
    this.#tell(line);
  }

  /** Ignores all later findings, which only say that the clients are closed. */
  close(): void {
    this.#isClosed = true;
  }
}
