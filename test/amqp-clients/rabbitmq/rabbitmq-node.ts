import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { until } from "../../support/until.ts";

const SCRIPTS = join("lib", "rabbitmq", "sbin");

export interface RabbitmqOptions {
  /** Such as `rabbitmq_mqtt`. A plugin with a listener needs a line in `settings`, or it opens its default port. */
  readonly plugins?: readonly string[];
  /** Further lines of rabbitmq.conf, such as `mqtt.listeners.tcp.1 = 127.0.0.1:PORT` with a free port. */
  readonly settings?: readonly string[];
}

/** One RabbitMQ node on free ports of the loopback interface. All its files are in a temporary folder. */
export class RabbitmqNode implements AsyncDisposable {
  readonly address: string;
  /** The environment of the server, with which `rabbitmqctl` and `rabbitmq-plugins` find this node. */
  readonly env: Readonly<Record<string, string>>;
  readonly #folder = mkdtempSync(join(tmpdir(), "quire-rabbitmq-"));
  readonly #children: ChildProcess[] = [];
  #output = "";

  private constructor(prefix: string, [port = 0, epmdPort = 0, distributionPort = 0]: readonly number[]) {
    this.address = `127.0.0.1:${port}`;
    this.env = {
      PATH: [join(prefix, SCRIPTS), join(prefix, "bin"), process.env["PATH"]].join(delimiter),
      // Erlang writes its cookie into the home folder.
      HOME: this.#folder,
      LC_ALL: "C.UTF-8",
      ERL_EPMD_ADDRESS: "127.0.0.1",
      ERL_EPMD_PORT: String(epmdPort),
      // Idle schedulers would otherwise spin, and take the CPU from the brokers.
      ERL_AFLAGS: "-kernel inet_dist_use_interface {127,0,0,1} +sbwt none +sbwtdcpu none +sbwtdio none",
      RABBITMQ_NODENAME: "rabbit@localhost",
      RABBITMQ_DIST_PORT: String(distributionPort),
      RABBITMQ_CONFIG_FILE: this.#file("rabbitmq.conf"),
      RABBITMQ_ENABLED_PLUGINS_FILE: this.#file("plugins"),
      RABBITMQ_MNESIA_BASE: this.#file("data"),
      RABBITMQ_LOG_BASE: this.#file("logs"),
    };
    process.once("exit", this.#remove);
  }

  /** @param prefix the folder in which RabbitMQ is installed */
  static async start(prefix: string, options: RabbitmqOptions = {}): Promise<RabbitmqNode> {
    const node = new RabbitmqNode(prefix, await freePorts(3));
    try {
      await node.#start(prefix, options);
      return node;
    } catch (error) {
      await node[Symbol.asyncDispose]();
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ends = this.#children.filter(isRunning).map((child) => once(child, "close"));
    this.#kill();
    await Promise.all(ends);
    process.off("exit", this.#remove);
    this.#remove();
  }

  #file(name: string): string {
    return join(this.#folder, name);
  }

  async #start(prefix: string, { plugins = [], settings = [] }: RabbitmqOptions): Promise<void> {
    const lines = [
      `listeners.tcp.1 = ${this.address}`,
      "distribution.listener.interface = 127.0.0.1",
      "log.console = true",
      "log.file = false",
      ...settings,
    ];
    writeFileSync(this.#file("rabbitmq.conf"), `${lines.join("\n")}\n`);
    writeFileSync(this.#file("plugins"), `[${plugins.join(",")}].\n`);
    // A node that finds no epmd starts one as a daemon, which would stay behind.
    this.#spawn(join(prefix, "bin", "epmd"), ["-d"]);
    await this.#untilPrinted("epmd running");
    this.#spawn(join(prefix, SCRIPTS, "rabbitmq-server"), []);
    await this.#untilPrinted("Server startup complete");
  }

  /** Each program gets a process group, because the server is a script that starts Erlang as its child. */
  #spawn(program: string, args: readonly string[]): void {
    const { env } = this;
    const child = spawn(program, args, { cwd: this.#folder, env, detached: true, stdio: ["ignore", "pipe", "pipe"] });
    const note = (text: unknown): void => {
      this.#output = `${this.#output.slice(-4_000)}${String(text)}`;
    };
    child.on("error", note);
    for (const stream of [child.stdout, child.stderr]) stream.on("data", note);
    this.#children.push(child);
  }

  #untilPrinted(text: string): Promise<void> {
    return until(() => {
      assert.ok(this.#children.every(isRunning), `RabbitMQ has not started:\n${this.#output}`);
      return this.#output.includes(text);
    }, `RabbitMQ prints "${text}"`);
  }

  #kill(): void {
    for (const child of this.#children.splice(0))
      if (child.pid !== undefined && isRunning(child)) process.kill(-child.pid, "SIGKILL");
  }

  readonly #remove = (): void => {
    this.#kill();
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 3 });
  };
}

const isRunning = ({ exitCode, signalCode }: ChildProcess): boolean => exitCode === null && signalCode === null;
