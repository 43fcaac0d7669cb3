import { ClientProxy, type ReadPacket, type WritePacket } from "@nestjs/microservices";
import { lastValueFrom, type Observable } from "rxjs";
import { type Quire, QuireError, type SendOptions, type SendResult, type Topic } from "../../index.ts";
import { headerList } from "../../produce/send-options.ts";
import { type ClientSource, type OpenedClient, openClient } from "../client-source.ts";
import { nestLogger } from "./nest-logger.ts";
import { OUTCOME, type Outcome, outcomeOf } from "./outcome.ts";
import { openTopic, type PatternTopicOptions, topicNameOf } from "./pattern-topics.ts";

export type QuireClientProxyOptions = ClientSource &
  PatternTopicOptions & {
    /** The time in milliseconds for which `send` waits for a reply. Default: that of `Topic.request`. */
    readonly replyTimeoutMs?: number;
  };

/** `emit` takes the options of `Topic.send`. `send` takes `key`, `headers`, `priority` and `timeoutMs`. */
export type QuireRecordOptions = Omit<SendOptions, "signal"> & { readonly timeoutMs?: number };

/**
 * A payload with options: `proxy.emit("orders", new QuireRecord(order, { key, delayMs }))`. The handler gets only the
 * value.
 */
export class QuireRecord<Value = unknown> {
  readonly value: Value;
  readonly options: QuireRecordOptions;

  constructor(value: Value, options: QuireRecordOptions = {}) {
    this.value = value;
    this.options = options;
  }
}

/** Nest's client for Quire: `emit` sends a record, and `send` a request. It connects at its first use. */
export class QuireClientProxy extends ClientProxy {
  readonly #options: QuireClientProxyOptions;
  readonly #logger = nestLogger();
  /** By the name of the topic. Calls that await the same promise keep their order. */
  readonly #topics = new Map<string, Promise<Topic<unknown>>>();
  readonly #emitting = new Set<Promise<unknown>>();
  #opening: Promise<OpenedClient> | undefined;
  #quire: Quire | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: QuireClientProxyOptions) {
    super();
    this.#options = options;
  }

  /** @throws QuireError CANCELLED after `close`, or the errors of `connect`. The next call then tries again. */
  async connect(): Promise<Quire> {
    // A new client would keep the process of a closed application alive.
    if (this.#closing !== undefined) throw new QuireError("CANCELLED", "the client proxy is closed");
    this.#opening ??= this.#open().catch((error: unknown) => {
      this.#opening = undefined;
      throw error;
    });
    return (await this.#opening).quire;
  }

  /** Waits for the outcome of every `emit`, and closes the client. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Returns the client. @throws Error before `connect` or the first use */
  unwrap<Client = Quire>(): Client {
    if (this.#quire === undefined) throw new Error("QuireClientProxy has no client yet; await connect() first");
    return this.#quire as Client;
  }

  /**
   * Sends a record, also without a subscriber. The observable has its position when it is acknowledged. A failure is
   * also logged.
   */
  override emit<Result = SendResult, Payload = unknown>(pattern: unknown, payload: Payload): Observable<Result> {
    const sent = super.emit<Result, Payload>(pattern, payload);
    const settled: Promise<unknown> = lastValueFrom(sent)
      .catch((error: unknown) => this.#logger.error({ pattern, error }, "emit failed"))
      .finally(() => this.#emitting.delete(settled));
    this.#emitting.add(settled);
    return sent;
  }

  protected async dispatchEvent<Result>({ pattern, data }: ReadPacket): Promise<Result> {
    const { value, options } = recordOf(data);
    return (await (await this.#topicOf(pattern)).send(value, options)) as Result;
  }

  protected publish(packet: ReadPacket, callback: (packet: WritePacket) => void): () => void {
    const cancelling = new AbortController();
    const deliver = ({ values, error }: Outcome): void => {
      for (const response of values) callback({ response });
      callback({ err: error, isDisposed: true });
    };
    this.#request(packet, cancelling.signal).then(deliver, (error: unknown) => deliver({ values: [], error }));
    return () => cancelling.abort();
  }

  async #request({ pattern, data }: ReadPacket, signal: AbortSignal): Promise<Outcome> {
    const { value, options } = recordOf(data);
    const headers = [...headerList(options.headers ?? []), { key: OUTCOME, value: "" }];
    const topic = await this.#topicOf(pattern);
    const timeoutMs = options.timeoutMs ?? this.#options.replyTimeoutMs;
    return outcomeOf(await topic.request(value, { ...options, timeoutMs, headers, signal }));
  }

  #topicOf(pattern: ReadPacket["pattern"]): Promise<Topic<unknown>> {
    const route = this.normalizePattern(pattern);
    const name = topicNameOf(route);
    let topic = this.#topics.get(name);
    if (topic === undefined) {
      topic = openTopic(this.unwrap(), route, this.#options.createTopics);
      topic.catch(() => this.#topics.delete(name));
      this.#topics.set(name, topic);
    }
    return topic;
  }

  async #open(): Promise<OpenedClient> {
    const { createTopics: _createTopics, replyTimeoutMs: _replyTimeoutMs, ...source } = this.#options;
    const opened = await openClient(source, { logger: this.#logger });
    this.#quire = opened.quire;
    // Nest has a status from version 11 on.
    this._status$?.next("connected");
    return opened;
  }

  async #close(): Promise<void> {
    // The caller of `connect` gets its error.
    const opened = await this.#opening?.catch(() => undefined);
    await Promise.all(this.#emitting);
    await opened?.close(undefined);
    this._status$?.next("disconnected");
  }
}

const recordOf = (payload: unknown): QuireRecord =>
  payload instanceof QuireRecord ? payload : new QuireRecord(payload);
