import type { TestContext } from "node:test";
import type { ConnectOptions, Quire } from "quiremq";
import { startTestCluster, type TestClusterOptions } from "quiremq/testing";
import type { Guide, RunOptions } from "../../support/guide.ts";

export const MINUTE_MS = 60_000;

export async function valuesOf(quire: Quire, topic: string): Promise<unknown[]> {
  const values = [];
  for await (const { value } of quire.topic(topic).read({ to: "latest" })) values.push(value);
  return values;
}

/**
 * Starts an in-memory cluster for the programs of a guide. They find a client as `quire`, and each of `topics` under
 * its name, with one partition. Their `connect` reaches this cluster, and their `console.log` calls `note`.
 */
export async function setUp<Name extends string = never>(
  t: TestContext,
  guide: Guide,
  topics: readonly Name[] = [],
  options: TestClusterOptions = {},
) {
  const cluster = await startTestCluster({ seed: 1, brokers: 1, ...options });
  t.after(() => cluster.stop());
  const quire = await cluster.connect();
  for (const name of topics) await quire.topic(name).create({ partitions: 1 });
  const byName = Object.fromEntries(topics.map((name) => [name, quire.topic<unknown>(name)]));

  /** The clients that programs have connected. */
  const clients: Quire[] = [];
  async function connect(given: ConnectOptions): Promise<Quire> {
    const client = await cluster.connect(given);
    clients.push(client);
    return client;
  }

  const noted: unknown[] = [];
  /** Keeps a single argument as it is, and several as a list. */
  const note = (...values: unknown[]): void => void noted.push(values.length === 1 ? values[0] : values);
  /** Advances the clock, and returns what has been noted since the last call. */
  async function notedAfter(duration = "1 second"): Promise<unknown[]> {
    await cluster.clock.advance(duration);
    return noted.splice(0);
  }

  function run<Result = void>(text: string, names: object = {}, given: RunOptions = {}): Promise<Result> {
    const scope = { quire, ...byName, console: { log: note, error: note }, ...names };
    return guide.run(text, scope, { ...given, imports: { connect, ...given.imports } });
  }

  /**
   * Runs a program that ends only when its client is closed. Calls `meanwhile` beside it, and then closes all clients.
   */
  async function runUntilClosed(program: Promise<unknown>, meanwhile: () => Promise<void>): Promise<void> {
    const closeAll = () => Promise.all([quire, ...clients].map((client) => client.close()));
    await Promise.all([program, meanwhile().then(closeAll)]);
  }

  const named = byName as Record<Name, (typeof byName)[string]>;
  return { ...named, cluster, quire, clients, noted, note, notedAfter, run, runUntilClosed };
}
