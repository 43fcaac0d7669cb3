import { QuireError, toQuireError } from "../../base/errors.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Clock, Logger } from "../../base/ports.ts";
import { closedError } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import { checkNames, checkNumber, refuse } from "../options/option-checks.ts";
import { headerList, type SendResult } from "../produce/send-options.ts";
import { listQueues } from "../queue/queue.ts";
import type { JobPlace } from "../queue/queue-description.ts";
import { type ReceivedRecord, unreadableValue } from "../read/received-record.ts";
import { calendarOf } from "../shared/calendar-of.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { json, type Serializer } from "../shared/serializers.ts";
import type { Topic } from "../topic.ts";
import { Inbox } from "./inbox.ts";
import type { ReplyTopic } from "./reply-topic.ts";
import { errorOf, isRequestHeader, requestHeaders } from "./request-headers.ts";
import type { RequestOptions } from "./request-options.ts";

export interface RequesterParts {
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
  readonly logger: Logger;
  readonly closing: AbortSignal;
  readonly replyTopicOf: (topic: string) => ReplyTopic;
}

/** The number of requests of one client that wait for a reply or for their cancellation. */
export const PENDING_MAX = 10_000;
const TIMEOUT = { value: 30_000, min: 1, max: 86_400_000 };
const NAMES = ["timeoutMs", "signal", "key", "headers", "priority", "replySerializer"];

/** Sends the requests of one client, and waits for their replies. */
export class Requester {
  readonly #parts: RequesterParts;
  readonly #canceller: Canceller;
  /** By the name of the request topic. */
  readonly #inboxes = new Map<string, Inbox>();
  #pending = 0;

  constructor(parts: RequesterParts) {
    this.#parts = parts;
    this.#canceller = new Canceller(parts.metadata, parts.ports.clock, parts.logger);
    onAbort(parts.closing, () => [...this.#inboxes.values()].forEach((inbox) => inbox.end(closedError())));
  }

  async request<Value, Input, Reply>(
    topic: Topic<Value, Input>,
    value: Input,
    options: RequestOptions<Reply>,
  ): Promise<Reply> {
    checkNames("request", options, NAMES);
    const { signal, key, priority, replySerializer = json<Reply>() } = options;
    const timeoutMs = checkNumber("timeoutMs", options.timeoutMs ?? TIMEOUT.value, TIMEOUT);
    // A responder may pass on the headers of its own request.
    const headers = headerList(options.headers ?? []).filter((header) => !isRequestHeader(header.key));
    if (typeof replySerializer?.deserialize !== "function")
      refuse("replySerializer", "replySerializer must be an object with serialize and deserialize");
    signal?.throwIfAborted();
    const { ports, closing } = this.#parts;
    if (closing.aborted) throw closedError();
    if (this.#pending >= PENDING_MAX) throw tooMany();
    const id = ports.random.uuid();
    const deadlineMs = Math.ceil(ports.clock.wallMs()) + timeoutMs;
    const send = topic.sendLater(value, { key, priority, headers, expiresAt: new Date(deadlineMs) });
    const inbox = this.#inboxOf(topic);
    // The inbox may call from the context of another request, so the record is sent here, where the span of the caller
    // is active.
    const ready = Promise.withResolvers<number | undefined>();
    const replied = Promise.withResolvers<ReceivedRecord<unknown>>();
    const sent = ready.promise.then((partition) =>
      partition === undefined ? undefined : send(requestHeaders({ id, partition, deadlineMs })),
    );
    sent.catch(replied.reject);
    const timer = calendarOf(ports.clock).after(timeoutMs, () => replied.reject(unanswered(topic.name, timeoutMs)));
    const stopListening = signal && onAbort(signal, () => replied.reject(signal.reason));
    this.#pending += 1;
    inbox.expect(id, { onReady: ready.resolve, onReply: replied.resolve, onError: replied.reject });
    try {
      return replyValue(topic.name, await replied.promise, replySerializer);
    } finally {
      ready.resolve(undefined);
      timer.cancel();
      stopListening?.();
      inbox.forget(id);
      if (signal?.aborted === true) void this.#cancel(topic, sent);
      else this.#pending -= 1;
    }
  }

  async #cancel<Value, Input>(topic: Topic<Value, Input>, sent: Promise<SendResult | undefined>): Promise<void> {
    const place = await sent.catch(() => undefined);
    // With `acks: "none"`, the offset is unknown.
    if (place !== undefined && place.offset >= 0) await this.#canceller.cancel(topic, place);
    this.#pending -= 1;
  }

  #inboxOf<Value, Input>(requests: Topic<Value, Input>): Inbox {
    const { name } = requests;
    return this.#inboxes.getOrInsertComputed(
      name,
      () =>
        new Inbox({
          requests,
          replies: this.#parts.replyTopicOf(name),
          ports: this.#parts.ports,
          onEnd: () => this.#inboxes.delete(name),
        }),
    );
  }
}

function replyValue<Reply>(topic: string, reply: ReceivedRecord<unknown>, serializer: Serializer<Reply>): Reply {
  const error = errorOf(topic, reply.headers);
  if (error !== undefined) throw error;
  try {
    return serializer.deserialize(reply.valueBytes);
  } catch (cause) {
    throw unreadableValue(reply, cause);
  }
}

const unanswered = (topic: string, timeoutMs: number): QuireError =>
  new QuireError(
    "DEADLINE",
    `the request to ${topic} got no reply within ${timeoutMs} ms (timeoutMs), and may have run; ` +
      "check that a responder is running",
  );

const tooMany = (): QuireError =>
  new QuireError(
    "BUFFER_FULL",
    `the request was not sent, because ${PENDING_MAX} requests of this client are pending; await some of them first`,
  );

/** Requests are often cancelled together. Those within this time share one lookup of the groups. */
const LOOKUP_MS = 1_000;

/** Cancels requests in the queue groups of their topic, whose names a requester does not know. */
class Canceller {
  readonly #metadata: Metadata;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** By topic. */
  readonly #lookups = new Map<string, Promise<readonly { readonly group: string }[]>>();

  constructor(metadata: Metadata, clock: Clock, logger: Logger) {
    this.#metadata = metadata;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Never rejects: the requester has its answer already, and the deadline still ends the request. */
  async cancel(topic: Pick<Topic<unknown>, "name" | "queue">, place: JobPlace): Promise<void> {
    try {
      await Promise.all((await this.#groupsOf(topic.name)).map(({ group }) => topic.queue(group).cancel(place)));
    } catch (thrown) {
      this.#logger.warn(
        { topic: topic.name, error: toQuireError(thrown) },
        "a request could not be cancelled; it may run until its deadline",
      );
    }
  }

  #groupsOf(topic: string): Promise<readonly { readonly group: string }[]> {
    let lookup = this.#lookups.get(topic);
    if (lookup === undefined) {
      lookup = listQueues(this.#metadata, { topic });
      this.#lookups.set(topic, lookup);
      this.#clock.after(LOOKUP_MS, () => this.#lookups.delete(topic));
    }
    return lookup;
  }
}
