import type { Content, Method } from "../../../../src/protocols/amqp/listener/codec/methods.ts";

export const CONNECTIONS = 3;
/** The channels of all connections are numbered from 0. The first connection has two. */
export const CHANNELS = 4;

export const connectionOf = (channel: number): number => channel % CONNECTIONS;

export interface Operation {
  readonly channel: number;
  readonly method: Method;
  readonly content?: Content;
}

/** The choices that hold for a whole sequence. */
export const styleOf = (seed: number) => ({
  /**
   * Whether dead letters return to the queues. Each message then has one queue at a time, because copies that die would
   * race each other.
   */
  isChained: seed % 3 === 0,
  hasTransactions: seed % 3 === 1,
  /** In the default virtual host, Quire gives a queue the topic of the same name if it can. */
  hasOwnVhost: seed % 2 === 0,
  hasLongNames: seed % 5 === 2,
  /** Long names are ASCII, because RabbitMQ drops the connection when it shortens an error text that is not. */
  hasOddNames: seed % 5 === 3,
});

export type Style = ReturnType<typeof styleOf>;

/** The names of one sequence. */
export function namesOf(match: string, { hasOwnVhost, hasLongNames, hasOddNames }: Style) {
  const name = (text: string): string =>
    `${text}${hasOddNames ? "/ü %.*" : "-"}${match}`.padEnd(hasLongNames ? 255 : 0, "_");
  return {
    vhost: hasOwnVhost ? match : "/",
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
