import { type QuireError, toQuireError } from "../../base/errors.ts";
import type { Timer } from "../../base/ports.ts";
import { closedError } from "../connection/connections.ts";
import type { Reader } from "../read/reader.ts";
import type { ReceivedRecord } from "../read/received-record.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import type { Topic } from "../topic.ts";
import { ensureReplyTopic, type ReplyContent, type ReplyTopic } from "./reply-topic.ts";
import { requestIdOf } from "./request-headers.ts";

export interface InboxParts {
  readonly requests: Pick<Topic<unknown>, "describe">;
  readonly replies: ReplyTopic;
  readonly ports: ClientPorts;
  /** Called once, when the inbox can no longer be used. */
  readonly onEnd: () => void;
}

export interface Expectation {
  /** Called when every reply that is sent to this partition from now on will arrive. */
  readonly onReady: (partition: number) => void;
  readonly onReply: (reply: ReceivedRecord<unknown>) => void;
  readonly onError: (error: QuireError) => void;
}

/** An inbox also receives the replies to other clients, so it closes after this time without requests. */
const IDLE_MS = 60_000;

/** Reads one partition of a reply topic, and passes each reply to the request of this client that expects it. */
export class Inbox {
  readonly #parts: InboxParts;
  /** By the id of the request. */
  readonly #expected = new Map<string, Expectation>();
  #reader: Reader<ReplyContent> | undefined;
  /** Undefined until the reader has its start position. */
  #partition: number | undefined;
  #idleTimer: Timer | undefined;
  #hasEnded = false;

  constructor(parts: InboxParts) {
    this.#parts = parts;
    this.#read().then(
      () => this.end(closedError()),
      (thrown: unknown) => this.end(toQuireError(thrown)),
    );
  }

  expect(id: string, expectation: Expectation): void {
    this.#idleTimer?.cancel();
    this.#expected.set(id, expectation);
    if (this.#partition !== undefined) expectation.onReady(this.#partition);
  }

  forget(id: string): void {
    if (!this.#expected.delete(id) || this.#expected.size > 0 || this.#hasEnded) return;
    this.#idleTimer = this.#parts.ports.clock.after(IDLE_MS, () => this.end(closedError()));
  }

  end(error: QuireError): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#idleTimer?.cancel();
    void this.#reader?.close();
    this.#parts.onEnd();
    for (const expectation of [...this.#expected.values()]) expectation.onError(error);
  }

  async #read(): Promise<void> {
    const { requests, replies, ports } = this.#parts;
    const partition = ports.random.below(await ensureReplyTopic(requests, replies));
    if (this.#hasEnded) return;
    this.#reader = replies.read({ from: "latest", partitions: [partition], outOfRange: "earliest" });
    await this.#reader.started();
    this.#partition = partition;
    for (const expectation of [...this.#expected.values()]) expectation.onReady(partition);
    for await (const batch of this.#reader.batches()) {
      for (const reply of batch) this.#expected.get(requestIdOf(reply.headers) ?? "")?.onReply(reply);
    }
  }
}
