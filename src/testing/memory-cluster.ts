import { QuireError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import { anySignal } from "../base/waiting.ts";
import { connectWith } from "../client/connect.ts";
import type { ConnectOptions } from "../client/options/connect-options.ts";
import { refuse } from "../client/options/option-checks.ts";
import type { Quire } from "../client/quire.ts";
import type { Config } from "../server/config/settings.ts";
import { healthService } from "../wire/standard-services.ts";
import { advanceCalendar } from "./advance-calendar.ts";
import { hostOf } from "./broker-configs.ts";
import type { ServerCall } from "./network/server-call.ts";
import { SimNetwork } from "./network/sim-network.ts";
import { TestBroker } from "./test-broker.ts";
import type { TestClock, TestCluster } from "./test-cluster.ts";
import { TestMachine } from "./test-machine.ts";
import { TestTimeline } from "./test-timeline.ts";

/**
 * The hurry after a write or call. It covers the waits that follow from one, such as the delay of a commit or of a
 * group's first assignment.
 */
const ACTIVITY_MS = 1_500;
/**
 * The hurry after a fault. It covers an election and the client's `silenceMs`, and is below its `deliveryTimeoutMs`, so
 * that sends do not fail by themselves.
 */
const FAULT_MS = 15_000;
/** The time in which connections recover after a fault has ended. */
const RECOVERY_MS = 4_000;
/** The limit for the start of the brokers, and for the closing of the clients. */
const WAIT_MS_MAX = 300_000;
const POLL_MS = 20;
const CLIENT_HOST = "client-";

export interface MemoryClusterOptions {
  readonly seed: number;
  readonly dateMs: number;
  readonly configs: readonly Config[];
}

/**
 * A network that reports the calls of clients. Health checks do not count. A client repeats them while a call waits for
 * real work, such as the hash of a password, so the hurry would last until that call's time limit.
 */
class WatchedNetwork extends SimNetwork {
  onClientCall: () => void = () => undefined;

  override callStarted(call: ServerCall): void {
    const isOfClient = call.endpoint.other?.process.name.startsWith(CLIENT_HOST) === true;
    if (isOfClient && call.path !== healthService.Check.path) this.onClientCall();
  }
}

/** Connects the brokers and clients of a test cluster, and decides when its timeline hurries. */
export class MemoryCluster implements TestCluster {
  readonly seed: number;
  readonly clock: TestClock = { now: () => this.#timeline.dateMs, advance: (duration) => this.#advance(duration) };
  readonly #timeline: TestTimeline;
  readonly #network: WatchedNetwork;
  readonly #brokers: readonly TestBroker[];
  readonly #clients: Quire[] = [];
  readonly #clientMachines: TestMachine[] = [];
  /** Aborts the calls of `connect` when the cluster ends. */
  readonly #ending = new AbortController();
  #isPartitioned = false;
  #activeMs = 0;
  #recoveredMs = 0;
  #advancing: Promise<unknown> = Promise.resolve();
  #failure: QuireError | undefined;
  #ended: Promise<void> | undefined;
  #stopped: Promise<void> | undefined;

  constructor({ seed, dateMs, configs }: MemoryClusterOptions) {
    this.seed = seed;
    const timeline = new TestTimeline({ seed, dateMs, onFailure: (error) => this.#fail(error) });
    const network = new WatchedNetwork(timeline, timeline.random("network"));
    // During a fault, calls may be retries. A hurry for each of them would let their time limits pass at once.
    network.onClientCall = () => (this.#isWhole ? this.#noteActivity() : undefined);
    const onWrite = (): void => this.#noteActivity();
    this.#timeline = timeline;
    this.#network = network;
    this.#brokers = configs.map(
      (config) => new TestBroker({ timeline, network, config, host: hostOf(config.nodeId), onWrite }),
    );
  }

  async start(): Promise<void> {
    for (const broker of this.#brokers) broker.start();
    while (!this.#brokers.every(({ isReady }) => isReady)) {
      if (this.#timeline.nowMs > WAIT_MS_MAX)
        this.#fail(new Error(`the brokers were not ready after ${WAIT_MS_MAX} ms of simulated time`));
      await this.#run(POLL_MS);
    }
  }

  async connect(options: Partial<ConnectOptions> = {}): Promise<Quire> {
    this.#checkRunning();
    if (typeof options !== "object" || options === null) refuse("connect", "connect takes an object of options");
    const ports = this.startClient();
    const brokers = this.#brokers.map(({ address }) => address);
    const signal = anySignal(options.signal, this.#ending.signal);
    this.#timeline.hurry(this.#isWhole ? ACTIVITY_MS : FAULT_MS);
    const quire = await connectWith({ ...options, brokers, tls: false, allowPlaintext: true, signal }, ports);
    this.#clients.push(quire);
    return quire;
  }

  /**
   * Starts the process of a client, and returns its ports. `connectSocket` reaches the listeners that `brokerConfigs`
   * has turned on.
   */
  startClient() {
    const machine = new TestMachine(this.#timeline, `${CLIENT_HOST}${this.#clientMachines.length + 1}`);
    this.#clientMachines.push(machine);
    const process = machine.start();
    const { random, hold, name } = process;
    const { dial, connectSocket } = this.#network.portsOf(process);
    return { clock: machine.clockOf(process), random, hold, dial, connectSocket, processName: () => name };
  }

  kill(broker: number): void {
    this.#broker(broker).kill();
    this.#noteFault();
  }

  restart(broker: number): void {
    this.kill(broker);
    this.#broker(broker).start();
    this.#noteRepair();
  }

  pause(broker: number): void {
    this.#livingBroker(broker).pause();
    this.#noteFault();
  }

  resume(broker: number): void {
    this.#livingBroker(broker).resume();
    this.#noteRepair();
  }

  partition(...groups: readonly (readonly number[])[]): void {
    const ids = groups.flat();
    if (
      groups.length < 2 ||
      groups.some((group) => !Array.isArray(group) || group.length === 0) ||
      new Set(ids).size < ids.length
    ) {
      refuse(
        "groups",
        `the groups are ${JSON.stringify(groups)}; ` +
          "pass two or more lists of different brokers, such as partition([1], [2, 3])",
      );
    }
    const hosts = groups.map((group) => group.map((id) => this.#broker(id).host));
    for (const [at, group] of hosts.entries()) this.#network.faults.partition(group, hosts.slice(at + 1).flat());
    this.#isPartitioned = true;
    this.#noteFault();
  }

  heal(): void {
    this.#checkRunning();
    this.#network.faults.heal();
    this.#isPartitioned = false;
    this.#noteRepair();
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#end(new QuireError("CANCELLED", "the test cluster was stopped; start a new one")).then(
      () => {
        if (this.#failure !== undefined) throw this.#failure;
      },
    );
    return this.#stopped;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  get #isWhole(): boolean {
    return !this.#isPartitioned && this.#brokers.every(({ state }) => state === "running");
  }

  /**
   * A killed broker is noticed at once, so that only clients that wait for something need more time. Silence is noticed
   * only by time limits.
   */
  get #isDisturbed(): boolean {
    if (
      this.#isPartitioned ||
      this.#timeline.nowMs < this.#recoveredMs ||
      this.#brokers.some(({ state }) => state === "paused")
    )
      return true;
    return !this.#isWhole && this.#clientMachines.some(({ waits }) => waits > 0);
  }

  #noteRepair(): void {
    this.#recoveredMs = this.#timeline.nowMs + RECOVERY_MS;
    this.#noteFault();
  }

  #noteActivity(): void {
    this.#activeMs = this.#timeline.nowMs;
    this.#timeline.hurryUnattended(ACTIVITY_MS);
  }

  #noteFault(): void {
    this.#timeline.hurry(FAULT_MS);
  }

  async #advance(duration: number | string): Promise<void> {
    const ms = durationMs(duration);
    const timeline = this.#timeline;
    const parts = {
      timeline,
      run: (runMs: number) => this.#run(runMs),
      activeMs: () => this.#activeMs,
      isDisturbed: () => this.#isDisturbed,
    };
    // Concurrent calls add up.
    const advanced = this.#advancing.then(() => advanceCalendar(parts, ms));
    this.#advancing = advanced.catch(() => undefined);
    await advanced;
  }

  /** Resolves after this much protocol time. @throws QuireError if the cluster has ended by then */
  async #run(runMs: number): Promise<void> {
    this.#checkRunning();
    const { signal } = this.#ending;
    await new Promise<void>((resolve) => {
      const done = (): void => {
        signal.removeEventListener("abort", done);
        resolve();
      };
      signal.addEventListener("abort", done);
      this.#timeline.hurry(runMs);
      this.#timeline.after(runMs, "waited", done);
    });
    this.#checkRunning();
  }

  #checkRunning(): void {
    if (this.#ending.signal.aborted) throw this.#ending.signal.reason;
  }

  #broker(id: number): TestBroker {
    this.#checkRunning();
    const broker = typeof id === "number" ? this.#brokers[id - 1] : undefined;
    return (
      broker ?? refuse("broker", `the broker is ${shown(id)}; use a whole number from 1 to ${this.#brokers.length}`)
    );
  }

  #livingBroker(id: number): TestBroker {
    const broker = this.#broker(id);
    return broker.state === "killed"
      ? refuse("broker", `broker ${id} was killed; start it with restart(${id})`)
      : broker;
  }

  /**
   * Ends the cluster, so that the test's calls reject. The warning explains a test that waits for a handler until its
   * time limit.
   */
  #fail(cause: unknown): void {
    if (this.#failure !== undefined) return;
    this.#failure = new QuireError("INTERNAL", `the test cluster with seed ${this.seed} has failed: ${String(cause)}`, {
      cause,
    });
    process.emitWarning(this.#failure.message, {
      type: "QuireWarning",
      detail: String((cause as Error | undefined)?.stack ?? ""),
    });
    void this.#end(this.#failure);
  }

  #end(reason: QuireError): Promise<void> {
    this.#ended ??= this.#closeAll(reason);
    return this.#ended;
  }

  async #closeAll(reason: QuireError): Promise<void> {
    const timeline = this.#timeline;
    this.#ending.abort(reason);
    if (this.#failure !== undefined) for (const broker of this.#brokers) broker.kill();
    let isClosed = false;
    void Promise.allSettled(this.#clients.splice(0).map((quire) => quire.close({ timeoutMs: 0 }))).then(() => {
      isClosed = true;
    });
    for (const limitMs = timeline.nowMs + WAIT_MS_MAX; !isClosed && timeline.nowMs < limitMs;) {
      timeline.hurry(POLL_MS);
      await new Promise<void>((resolve) => timeline.after(POLL_MS, "closing", resolve));
      // A client that the test has begun to close keeps its own time limits, which are on the calendar.
      timeline.leapTo(timeline.dateMs + POLL_MS);
    }
    for (const broker of this.#brokers) broker.kill();
    timeline.stop();
  }
}

const DAY_MS = 86_400_000;
const YEAR_MS = 365 * DAY_MS;
const DURATION_MS_MAX = 100 * YEAR_MS;
const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^(ms|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hours?)$/, 3_600_000],
  [/^(d|days?)$/, DAY_MS],
  [/^(w|weeks?)$/, 7 * DAY_MS],
  [/^(y|years?)$/, YEAR_MS],
];

/** Converts milliseconds, or a number with a unit, to whole milliseconds. @throws QuireError INVALID_SETTING */
export function durationMs(duration: unknown): number {
  const ms = typeof duration === "string" ? parse(duration) : duration;
  if (typeof ms === "number" && ms >= 0 && ms <= DURATION_MS_MAX) return Math.round(ms);
  const remedy =
    'use milliseconds, or a text such as "10 minutes" with the unit ms, seconds, minutes, hours, days, ' +
    "weeks or years, from 0 to 100 years";
  return refuse("duration", `the duration is ${shown(duration)}; ${remedy}`);
}

function parse(text: string): number | undefined {
  const [, count, unit = ""] = /^(\d{1,15}(?:\.\d{1,15})?) ?([a-z]{1,12})$/.exec(text) ?? [];
  const factor = UNITS.find(([names]) => names.test(unit))?.[1];
  return factor === undefined ? undefined : Number(count) * factor;
}
