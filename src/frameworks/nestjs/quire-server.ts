import { EventEmitter } from "node:events";
import { type CustomTransportStrategy, type MessageHandler, Server } from "@nestjs/microservices";
import { ignoreElements } from "rxjs";
import type { Job, Quire, RequestContext, RespondOptions, Topic, Worker, WorkOptions } from "../../client/index.js";
import { refuse } from "../../client/option-checks.js";
import { type ClientSource, limitOf, type OpenedClient, openClient } from "../client-source.js";
import { nestLogger } from "./nest-logger.js";
import { collect, lastValueOf, OUTCOME, type Outcome } from "./outcome.js";
import { openTopic, type PatternTopicOptions, payloadSerializer, topicNameOf } from "./pattern-topics.js";
import { QuireContext } from "./quire-context.js";

/** Binds a handler to Quire alone, in an application with several transports: `@EventPattern("orders", QUIRE_TRANSPORT)`. */
export const QUIRE_TRANSPORT: symbol = Symbol.for("quiremq");

export type QuireServerOptions = ClientSource &
  PatternTopicOptions & {
    /** The queue group, usually the name of the service. Its instances share the records, and each group gets all of them. */
    readonly group: string;
    /** The options of `Topic.work` for all `@EventPattern` handlers. The extras of a handler, `{ quire: { … } }`, replace single options. */
    readonly events?: WorkOptions;
    /** The options of `Topic.respond` for all `@MessagePattern` handlers, with the same extras. */
    readonly requests?: Omit<RespondOptions, "replySerializer">;
    /** The time in milliseconds for which closing waits for running handlers. Default: that of `Worker.close`. */
    readonly closeTimeoutMs?: number;
  };

type ServerEvents = { error: (error: Error) => void };

/** The transport strategy of a Nest microservice. Each pattern is a topic, with a worker for an event and a responder for a message. */
export class QuireServer extends Server<ServerEvents, "connected" | "disconnected"> implements CustomTransportStrategy {
  override transportId: symbol = QUIRE_TRANSPORT;
  readonly #options: QuireServerOptions;
  readonly #listeners = new EventEmitter();
  readonly #workers: Worker[] = [];
  #client: OpenedClient | undefined;
  #starting: Promise<unknown> | undefined;
  #closing: Promise<void> | undefined;

  /** @throws QuireError INVALID_SETTING */
  constructor(options: QuireServerOptions) {
    super();
    if (typeof options?.group !== "string") refuse("group", 'QuireServer needs a group; use the name of the service, such as { group: "billing" }');
    this.#options = options;
  }

  async listen(callback: (error?: unknown) => void): Promise<void> {
    const started = this.#start();
    this.#starting = Promise.allSettled([started]);
    try {
      await started;
    } catch (error) {
      // An open client would keep the process alive.
      await this.close();
      return callback(error);
    }
    callback();
  }

  /** Takes nothing new, waits for the running handlers, and closes the client. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** `error` reports that the worker of a pattern has ended, for example because its topic was deleted. Without a listener, the process ends. */
  on<Name extends keyof ServerEvents>(event: Name, listener: ServerEvents[Name]): void {
    this.#listeners.on(event, listener);
  }

  /** Returns the client. @throws Error before `listen` */
  unwrap<Client = Quire>(): Client {
    if (this.#client === undefined) throw new Error("QuireServer has no client yet; await listen() or startAllMicroservices() first");
    return this.#client.quire as Client;
  }

  async #start(): Promise<void> {
    const { group: _group, events: _events, requests: _requests, closeTimeoutMs: _closeTimeoutMs, createTopics, ...source } = this.#options;
    checkDistinctTopics([...this.messageHandlers.keys()]);
    this.#client = await openClient(source, { logger: nestLogger() });
    for (const [route, handler] of this.messageHandlers) {
      if (this.#closing !== undefined) return;
      const worker = await this.#serve(await openTopic(this.#client.quire, route, createTopics), route, handler);
      this.#workers.push(worker);
      // Without a listener, `emit` throws, and the rejection stays unhandled like that of every worker.
      void worker.done.catch((error) => this.#listeners.emit("error", error));
    }
    this._status$.next("connected");
  }

  #serve(topic: Topic<unknown>, route: string, handler: MessageHandler): Promise<Worker> {
    const { group, events, requests } = this.#options;
    const own: object | undefined = handler.extras?.["quire"];
    // `Server.handleEvent` does not wait for an observable, which is also how Nest returns errors. A failed job would count as done.
    const call = (payload: unknown, delivery: Job<unknown> | RequestContext): Promise<Outcome> =>
      collect(async () => {
        const source = this.transformToObservable(await handler(payload, new QuireContext([route, delivery])));
        // An event has no reply, so the limit on its values does not apply.
        return handler.isEventHandler === true ? source.pipe(ignoreElements()) : source;
      }, delivery.signal);
    if (handler.isEventHandler === true) return topic.work(group, async (payload, job) => lastValueOf(await call(payload, job)), { ...events, ...own });
    const answer = async (payload: unknown, request: RequestContext): Promise<unknown> => {
      const outcome = await call(payload, request);
      return request.expectsReply && request.headers.some(({ key }) => key === OUTCOME) ? { [OUTCOME]: outcome } : lastValueOf(outcome);
    };
    return topic.respond(group, answer, { ...requests, ...own, replySerializer: payloadSerializer });
  }

  async #close(): Promise<void> {
    const { closeTimeoutMs } = this.#options;
    await this.#starting;
    this._status$.next("disconnected");
    await Promise.all(this.#workers.map((worker) => worker.close(limitOf(closeTimeoutMs))));
    await this.#client?.close(closeTimeoutMs);
  }
}

/** Two patterns with one topic would each get a part of the other's records. @throws QuireError INVALID_SETTING */
function checkDistinctTopics(routes: readonly string[]): void {
  const routeOfTopic = new Map<string, string>();
  for (const route of routes) {
    const topic = topicNameOf(route);
    const other = routeOfTopic.get(topic);
    if (other !== undefined) refuse("pattern", `the patterns ${other} and ${route} both have the topic ${topic}; rename one of them`);
    routeOfTopic.set(topic, route);
  }
}
