import type { Content, Method } from "../../../src/protocols/amqp/listener/codec/methods.js";

export const CONNECTIONS = 3;
/** The channels of all connections are numbered from 0. The first connection has two. */
export const CHANNELS = 4;

export const connectionOf = (channel: number): number => channel % CONNECTIONS;

export interface Operation {
  readonly channel: number;
  readonly method: Method;
  readonly content?: Content;
}

/** The names of one seed. */
export function namesOf(seed: number) {
  const name = (text: string): string => `${text}-${seed}`;
  return {
    queues: ["q0", "q1", "q2"].map(name),
    /** Each side replaces this name with the one that its broker has chosen. */
    serverNamed: name("generated"),
    exchanges: ["x0", "x1", "x2"].map(name),
    /** No queue or exchange has this name. */
    missing: name("missing"),
    /** A fanout exchange for dead letters. It leads to `witness` and to `letters`. */
    dead: name("dead"),
    /**
     * A direct exchange. It leads to `keyWitness` with the key `b`, and to a queue with the name of that queue if the
     * seed chains its queues.
     */
    letters: name("letters"),
    witness: name("witness"),
    keyWitness: name("key-witness"),
    barrier: name("barrier"),
  };
}

export type Names = ReturnType<typeof namesOf>;

/** Returns one line of JSON, without the fields that are false or empty. */
export const shown = (value: unknown): string =>
  JSON.stringify(value, function (this: Record<string, unknown>, key, item: unknown) {
    const original = this[key];
    if (Buffer.isBuffer(original)) return original.toString("latin1");
    if (typeof item === "bigint") return String(item);
    return (item === false && key !== "value") || (key === "arguments" && Array.isArray(item) && item.length === 0)
      ? undefined
      : item;
  });
