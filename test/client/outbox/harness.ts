import type { TestContext } from "node:test";
import type pg from "pg";
import type { Quire, Topic } from "../../../src/client/index.ts";
import { Outbox, type Relay, type RelayOptions, type SqlPool } from "../../../src/client/outbox/index.ts";
import { until } from "../../support/until.ts";

/** An outbox and a topic of one test. */
export class Scene {
  readonly outbox: Outbox;
  readonly topic: Topic<unknown>;
  readonly errors: Error[] = [];
  readonly name: string;
  readonly #context: TestContext;
  readonly #quire: Quire;
  readonly #pool: pg.Pool;
  static #count = 0;

  private constructor(context: TestContext, quire: Quire, pool: pg.Pool) {
    this.name = `scene${++Scene.#count}`;
    this.outbox = new Outbox({ table: this.name });
    this.topic = quire.topic(this.name);
    this.#context = context;
    this.#quire = quire;
    this.#pool = pool;
  }

  static async create(context: TestContext, quire: Quire, pool: pg.Pool, partitions = 1): Promise<Scene> {
    const scene = new Scene(context, quire, pool);
    await Promise.all([scene.outbox.install(pool), scene.topic.create({ partitions })]);
    return scene;
  }

  async relay({
    quire = this.#quire,
    pool = this.#pool,
    ...options
  }: RelayOptions & { quire?: Quire; pool?: SqlPool } = {}): Promise<Relay> {
    const relay = await this.outbox.relay(quire, pool, {
      pollMs: 20,
      leaseMs: 200,
      onError: (error) => this.errors.push(error),
      ...options,
    });
    this.#context.after(() => relay.close());
    return relay;
  }

  /** Runs an SQL transaction. */
  async commit(run: (client: pg.PoolClient) => Promise<unknown>, end: "COMMIT" | "ROLLBACK" = "COMMIT"): Promise<void> {
    const client = await this.#pool.connect();
    try {
      await client.query("BEGIN");
      await run(client);
      await client.query(end);
    } finally {
      client.release();
    }
  }

  write(values: readonly unknown[], topic = this.topic): Promise<void> {
    return this.commit(async (client) => {
      for (const value of values) await this.outbox.send(client, topic, value);
    });
  }

  async replaceTicketTopic(): Promise<void> {
    for (const { name } of await this.#quire.topics({ prefix: `outbox.${this.name}.` })) {
      await this.#quire.topic(name).delete();
      await this.#quire.topic(name).create({ partitions: 1 });
    }
  }

  untilPending(count: number): Promise<void> {
    return until(async () => (await this.outbox.status(this.#pool)).pending === count, `${count} records are pending`);
  }

  async values(topic = this.topic): Promise<unknown[]> {
    const values: unknown[] = [];
    for await (const { value } of topic.read({ to: "latest" })) values.push(value);
    return values;
  }
}

export const OPEN = /SET delivery =/;
export const LOAD = /timestamp_ms::text/;
export const CLOSE = /SET record_ids = NULL/;

export interface Step {
  readonly when: "before" | "after";
  readonly statement: RegExp;
}

/** A pool whose relay stops at a statement, like a process that is paused or dead there. */
export class PausingPool implements SqlPool {
  readonly #pool: pg.Pool;
  #step: Step | undefined;
  isPaused = false;
  /** The number of times that the relay has read the state. */
  looks = 0;
  resume = (): void => {};

  constructor(pool: pg.Pool, step: Step) {
    this.#pool = pool;
    this.#step = step;
  }

  async connect(): ReturnType<SqlPool["connect"]> {
    const client = await this.#pool.connect();
    return {
      on: (event, listener) => client.on(event as "error", listener),
      release: (destroy) => client.release(destroy),
      query: async (query) => {
        if (query.text.startsWith("SELECT ticket_topic")) this.looks += 1;
        await this.#pass("before", query.text);
        const result = await client.query(query);
        await this.#pass("after", query.text);
        return result;
      },
    };
  }

  /** Resumes the relay, and waits until it has finished what it was doing. */
  async wake(): Promise<void> {
    const { looks } = this;
    this.resume();
    await until(() => this.looks > looks, "the relay has ended its step");
  }

  async #pass(when: Step["when"], text: string): Promise<void> {
    if (this.#step?.when !== when || !this.#step.statement.test(text)) return;
    this.#step = undefined;
    this.isPaused = true;
    await new Promise<void>((resolve) => {
      this.resume = resolve;
    });
  }
}
