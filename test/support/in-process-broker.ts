import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { QuireError } from "../../src/base/errors.ts";
import { holdProcess } from "../../src/base/system-ports.ts";
import { type ServerConsole, startServerConsole } from "../../src/cli/local/server-console.ts";
import { resolveBrokerSettings } from "../../src/cli/options/broker-settings.ts";
import { type RunningBroker, startBroker } from "../../src/node/broker.ts";
import { type BrokerPorts, systemPorts } from "../../src/node/broker-ports.ts";
import { settingNames } from "../../src/node/settings.ts";
import { flagOf } from "../../src/server/config/settings.ts";
import { createLogger } from "../../src/server/observe/logger.ts";

const FLAGS = Object.fromEntries(
  ["config", ...settingNames.map(flagOf)].map((flag) => [flag, { type: "string" as const }]),
);

/** A line of a broker's log with its fields. */
export interface LogLine {
  readonly level: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

export interface InProcessBrokerOptions {
  readonly nodeId: number;
  /** The `host:port` for clients. */
  readonly address: string;
  /** The flags of `quire server`, each with a value. */
  readonly flags: readonly string[];
  /** Default: those of the system. */
  readonly ports?: BrokerPorts;
}

/** Runs what `quire server` runs, but in this process. The methods are those of `BrokerProcess` that need no signal. */
export class InProcessBroker {
  readonly nodeId: number;
  readonly address: string;
  readonly flags: readonly string[];
  readonly #ports: BrokerPorts;
  #log: LogLine[] = [];
  #running: { readonly broker: RunningBroker; readonly server: ServerConsole } | undefined;
  #stopped: Promise<void> = Promise.resolve();

  constructor({ nodeId, address, flags, ports = systemPorts }: InProcessBrokerOptions) {
    this.nodeId = nodeId;
    this.address = address;
    this.flags = flags;
    this.#ports = ports;
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** The log since the last start. */
  get log(): LogLine[] {
    return [...this.#log];
  }

  /**
   * Resolves when the broker listens for clients.
   *
   * @param once further flags for this start only
   * @param signal cancels the wait for other brokers
   */
  async start(once: readonly string[] = [], signal = new AbortController().signal): Promise<void> {
    assert.ok(!this.isRunning, `broker ${this.nodeId} is not running`);
    const resolved = await resolveBrokerSettings(
      parseArgs({ args: [...this.flags, ...once], options: FLAGS }).values,
      {},
    );
    this.#log = [];
    const output = { writableLength: 0, write: (line: Buffer) => this.#log.push(JSON.parse(line.toString())) > 0 };
    const logger = createLogger({ level: resolved.config.log.level, format: "json", output });
    const server = await startServerConsole(resolved, logger);
    const broker = await startBroker(resolved.config, {
      logger,
      metrics: server.metrics,
      httpAddress: server.address,
      ports: this.#ports,
      signal,
    }).catch(async (thrown) => {
      await server.stop();
      throw thrown;
    });
    server.attach(broker);
    this.#running = { broker, server };
    // Any failure but a removal is left unhandled, so that it fails the test.
    void broker.failed.then(async (failure) => {
      await this.stop();
      if (!(failure instanceof QuireError && failure.reason === "BROKER_REMOVED")) throw failure;
    });
  }

  /** Stops the broker gracefully, like SIGTERM. */
  stop(): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    if (running === undefined) return this.#stopped;
    // The timers of a broker do not keep the process alive.
    const release = holdProcess();
    this.#stopped = running.broker
      .stop()
      .finally(() => running.server.stop())
      .finally(release);
    return this.#stopped;
  }
}
