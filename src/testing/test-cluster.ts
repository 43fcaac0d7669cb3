import type { ConnectOptions } from "../client/options/connect-options.ts";
import type { Quire } from "../client/quire.ts";

export interface TestClusterOptions {
  /** The number of brokers, from 1 to 9. Their ids are 1, 2 and so on. Default: 3. */
  readonly brokers?: number | undefined;
  /**
   * Decides all chance in the cluster and its clients, such as latencies and elections. A whole number of at least 0.
   * Default: a random one.
   */
  readonly seed?: number | undefined;
  /** The time at which `clock` starts, as a date or in milliseconds since 1970. Default: `Date.now()`. */
  readonly now?: Date | number | undefined;
  /** Settings of all brokers, as in a settings file: `{ "produce.recordBytesMax": "4KiB" }`. */
  readonly settings?: Readonly<Record<string, unknown>> | undefined;
}

/**
 * The time by which jobs become due, retries wait, schedules run and records expire. It stands still while the cluster
 * works, and is never faster than real time while the cluster is idle.
 */
export interface TestClock {
  /**
   * Returns the time in milliseconds since 1970. Use it in place of `Date.now()`, which the test cluster does not
   * change.
   */
  now(): number;
  /**
   * Moves the time forward, and stops wherever something is due. Resolves when the cluster has handed out everything
   * that became due. It does not wait for a handler's own timers and IO.
   *
   * @param duration milliseconds, or a text such as `"10 minutes"` with the unit ms, seconds, minutes, hours, days,
   *   weeks or years
   * @throws QuireError INVALID_SETTING if the duration is invalid, or if something is due at more than 10,000 times
   *   within it
   */
  advance(duration: number | string): Promise<void>;
}

/**
 * Brokers that run in this process, on memory. Methods that take the id of a broker throw INVALID_SETTING if there is
 * no such broker.
 */
export interface TestCluster {
  /** Repeats this run if it is passed to `startTestCluster`. */
  readonly seed: number;
  readonly clock: TestClock;
  /** Returns a new client of this cluster. It takes the options of `connect`, and ignores `brokers` and `tls`. */
  connect(options?: Partial<ConnectOptions>): Promise<Quire>;
  /** Ends a broker at once, like `kill -9`. Its data stays. */
  kill(broker: number): void;
  /** Starts a broker again with its data. A broker that still runs is killed first. */
  restart(broker: number): void;
  /** Freezes a broker. Its connections stay open, and it answers nothing. */
  pause(broker: number): void;
  resume(broker: number): void;
  /**
   * Blocks all messages between brokers of different groups: `partition([1], [2, 3])`. Clients still reach every
   * broker.
   */
  partition(...groups: readonly (readonly number[])[]): void;
  /** Ends all partitions of the network. */
  heal(): void;
  /**
   * Closes all clients without waiting for their handlers, and ends the brokers. Further calls return the same promise.
   *
   * @throws QuireError INTERNAL if the cluster has failed before, for example because of a bug in a broker
   */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
