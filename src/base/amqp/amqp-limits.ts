/** The limits of AMQP. Sizes and counts are maxima. */
import { MIB } from "../limits.js";

export const amqpLimits = {
  /** The size of a name, a routing key or a property: a short string of the protocol. */
  nameBytes: 255,
  /** The arguments of one exchange, queue or binding, and the definition of one policy. */
  argumentsBytes: 16_384,
  /** The stored objects of a cluster. `storedBytes` counts their names and arguments, which are part of the cluster metadata. */
  vhosts: 1_000,
  exchanges: 100_000,
  storedQueues: 50_000,
  storedBindings: 250_000,
  policies: 1_000,
  storedBytes: 32 * MIB,
  /** The pattern of a policy. Matching takes at most one step for each instruction and each character of a name. */
  patternLength: 1_024,
  patternInstructions: 1_024,
  /** The nesting of tables and arrays. It bounds the recursion of the parser. */
  tableDepth: 100,
  /** The body of a message. RabbitMQ has the same default. */
  bodyBytes: 16 * MIB,
  /** The records that a consumer of a stream reads at a time, and holds until it has room for them. */
  streamPortionBytes: MIB / 4,
  /** The time in which the leaders must look up the offsets of a stream. */
  streamLookupMs: 30_000,
} as const;
