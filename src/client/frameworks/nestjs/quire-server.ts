import { EventEmitter } from "node:events";
import { type CustomTransportStrategy, Server } from "@nestjs/microservices";
import type { Job, Quire, RequestContext, RespondOptions, Topic, Worker, WorkOptions } from "../../index.ts";
import { refuse } from "../../options/option-checks.ts";
import { type ClientSource, type OpenedClient, openClient } from "../client-source.ts";
import { nestLogger } from "./nest-logger.ts";
import { lastValueOf, OUTCOME, type Outcome } from "./outcome.ts";
import { PatternHandlers } from "./pattern-handlers.ts";
import { openTopic, type PatternTopicOptions, payloadSerializer, topicNameOf } from "./pattern-topics.ts";
import { QuireContext } from "./quire-context.ts";

/**
 * Binds a handler to Quire alone, in an application with several transports:
 * `@EventPattern("orders", QUIRE_TRANSPORT)`.
 */
export const QUIRE_TRANSPORT: symbol = Symbol.for("quiremq");

export type QuireServerOptions = ClientSource &
  PatternTopicOptions & {
    /**
     * The queue group, usually the name of the service. Its instances share the records, and each group gets all of
     * them.
     */
    readonly group: string;
    /**
     * The options of `Topic.work` for all `@EventPattern` handlers. The extras of a handler, `{ quire: { … } }`,
     * replace single options.
     */
    readonly events?: WorkOptions;
    /** The options of `Topic.respond` for all `@MessagePattern` handlers, with the same extras. */
    readonly requests?: Omit<RespondOptions, "replySerializer">;
    /** The time in milliseconds for which closing waits for running handlers. Default: that of `Worker.close`. */
    readonly closeTimeoutMs?: number;
  };

type ServerEvents = { error: (error: Error) => void };

/**
 * The transport strategy of a Nest microservice. Each pattern is a topic, with a worker for an event and a responder
 * for a message.
 *
 * Events are jobs because a Nest handler expects an error to affect only its own event. A queue group retries that
 * event and keeps a dead letter, whereas a consumer group would stop or skip it.
 */
export class QuireServer extends Server<ServerEvents, "connected" | "disconnected"> implements CustomTransportStrategy {
  override transportId: symbol = QUIRE_TRANSPORT;
  readonly #options: QuireServerOptions;
  readonly #listeners = new EventEmitter();
  readonly #workers: Worker[] = [];
  /** A pattern that has both kinds of handlers. Nest would drop those of the event. */
  #mixedRoute: string | undefined;
  #client: OpenedClient | undefined;
  #starting: Promise<unknown> | undefined;
  #closing: Promise<void> | undefined;

  /** @throws QuireError INVALID_SETTING */
  constructor(options: QuireServerOptions) {
    super();
    if (typeof options?.group !== "string")
      refuse("group", 'QuireServer needs a group; use the name of the service, such as { group: "billing" }');
    this.#options = options;
  }

  override addHandler(...args: Parameters<Server["addHandler"]>): void {
    const [pattern, , isEventHandler = false] = args;
    const route = this.normalizePattern(pattern);
    const known = this.messageHandlers.get(route);
    if (known !== undefined && known.isEventHandler !== isEventHandler) this.#mixedRoute = route;
    super.addHandler(...args);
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

  /** Takes no further events, answers requests until the running handlers have ended, and closes the client. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /**
   * `error` reports that the worker of a pattern has ended, for example because its topic was deleted. Without a
   * listener, the process ends.
   */
  on<Name extends keyof ServerEvents>(event: Name, listener: ServerEvents[Name]): void {
    this.#listeners.on(event, listener);
  }

  /** Returns the client. @throws Error before `listen` */
  unwrap<Client = Quire>(): Client {
    if (this.#client === undefined)
      throw new Error("QuireServer has no client yet; await listen() or startAllMicroservices() first");
    return this.#client.quire as Client;
  }

  async #start(): Promise<void> {
    const {
      group: _group,
      events: _events,
      requests: _requests,
      closeTimeoutMs: _closeTimeoutMs,
      createTopics,
      ...source
    } = this.#options;
    if (this.#mixedRoute !== undefined)
      refuse("pattern", `${this.#mixedRoute} is both an @EventPattern and a @MessagePattern; rename one of them`);
    checkDistinctTopics([...this.messageHandlers.keys()]);
    const patterns = [...this.messageHandlers].map(([route, first]) => ({
      route,
      handlers: new PatternHandlers(route, first),
    }));
    this.#client = await openClient(source, { logger: nestLogger() });
    for (const { route, handlers } of patterns) {
      if (this.#closing !== undefined) return;
      const worker = await this.#serve(await openTopic(this.#client.quire, route, createTopics), route, handlers);
      this.#workers.push(worker);
      // Without a listener, `emit` throws, and the rejection stays unhandled like that of every worker.
      void worker.done.catch((error) => this.#listeners.emit("error", error));
    }
    // Nest has a status from version 11 on.
    this._status$?.next("connected");
  }

  #serve(topic: Topic<unknown>, route: string, handlers: PatternHandlers): Promise<Worker> {
    const { group, events, requests } = this.#options;
    const call = (payload: unknown, delivery: Job<unknown> | RequestContext): Promise<Outcome> =>
      this.#process(handlers, payload, new QuireContext([route, delivery]));
    if (handlers.isEvent)
      return topic.work(group, async (payload, job) => lastValueOf(await call(payload, job)), {
        ...events,
        ...handlers.options,
      });
    const options = { ...requests, ...handlers.options };
    if ("replySerializer" in options)
      refuse("replySerializer", `the replies of ${route} are always JSON; remove replySerializer`);
    const answer = async (payload: unknown, request: RequestContext): Promise<unknown> => {
      const outcome = await call(payload, request);
      return request.expectsReply && request.headers.some(({ key }) => key === OUTCOME)
        ? { [OUTCOME]: outcome }
        : lastValueOf(outcome);
    };
    return topic.respond(group, answer, { ...options, replySerializer: payloadSerializer });
  }

  /**
   * Calls the handlers between the hooks that instrumentation sets from Nest 11.1 on. `Server.handleEvent` does so too,
   * but does not wait for an observable, which is also how Nest returns errors. A failed job would count as done.
   */
  async #process(handlers: PatternHandlers, payload: unknown, context: QuireContext): Promise<Outcome> {
    const run = (): Promise<Outcome> =>
      handlers.call(payload, context).finally(() => this.onProcessingEndHook?.(this.transportId, context));
    if (this.onProcessingStartHook === undefined) return await run();
    // The hook need not return the result of its callback.
    return await new Promise((resolve, reject) => {
      Promise.resolve(this.onProcessingStartHook(this.transportId, context, () => run().then(resolve, reject))).catch(
        reject,
      );
    });
  }

  async #close(): Promise<void> {
    const { closeTimeoutMs } = this.#options;
    await this.#starting;
    this._status$?.next("disconnected");
    await this.#client?.quire.closeWorkers(this.#workers, closeTimeoutMs);
    await this.#client?.close(closeTimeoutMs);
  }
}

/** Two patterns with one topic would each get a part of the other's records. @throws QuireError INVALID_SETTING */
function checkDistinctTopics(routes: readonly string[]): void {
  const routeOfTopic = new Map<string, string>();
  for (const route of routes) {
    const topic = topicNameOf(route);
    const other = routeOfTopic.get(topic);
    if (other !== undefined)
      refuse("pattern", `the patterns ${other} and ${route} both have the topic ${topic}; rename one of them`);
    routeOfTopic.set(topic, route);
  }
}
