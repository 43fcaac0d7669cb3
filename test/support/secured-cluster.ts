import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import { join } from "node:path";
import { type ConnectOptions, connect, type Quire } from "quiremq";
import { untilComplete } from "../../src/cli/status/until-complete.ts";
import { BrokerProcess } from "../../src/tools/local-cluster/broker-process.ts";
import { freePortBase } from "./dev-ports.ts";
import { InProcessBroker, type InProcessBrokerOptions } from "./in-process-broker.ts";
import { ReusedQuire, type ReusedQuireOptions } from "./reused-quire.ts";
import type { QuireResult } from "./run-quire.ts";
import { WAIT_MS_MAX } from "./until.ts";

export const NODE_IDS = [1, 2, 3] as const;

/**
 * Three brokers on loopback, with the files that `quire init` has written: TLS and logins are required, and `admin` has
 * a certificate. A broker runs in this process, unless a test needs to kill it.
 */
export class SecuredCluster implements AsyncDisposable {
  readonly #parent = fs.mkdtempSync(join(os.tmpdir(), "quire-test-"));
  /** The `--folder` of `quire init` and `quire certs`. */
  readonly folder = join(this.#parent, "cluster");
  readonly commands = new ReusedQuire();
  readonly #portBase: number;
  readonly #brokers = new Map<number, InProcessBroker | BrokerProcess>();
  readonly #clients: Quire[] = [];

  private constructor(portBase: number) {
    this.#portBase = portBase;
  }

  /** Resolves when the brokers listen. @param flags override the settings that `quire init` has written */
  static async start(flags: readonly string[] = []): Promise<SecuredCluster> {
    const cluster = new SecuredCluster(await freePortBase());
    try {
      await cluster.succeed([
        "init",
        "localhost",
        "localhost",
        "localhost",
        "--folder",
        cluster.folder,
        "--port-base",
        String(cluster.#portBase),
      ]);
      await Promise.all(NODE_IDS.map((nodeId) => cluster.restart(nodeId, [...flags, "--new-cluster", "true"])));
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  get addresses(): string[] {
    return NODE_IDS.map((nodeId) => `localhost:${this.portsOf(nodeId).client}`);
  }

  portsOf(nodeId: number): { client: number; peer: number; http: number } {
    const client = this.#portBase + nodeId - 1;
    return { client, peer: client + 100, http: client - 100 };
  }

  get caFile(): string {
    return join(this.folder, "authority", "ca.crt");
  }

  /** The option `tls` of a client that logs in as the administrator. */
  get adminTls(): { caFile: string; certFile: string; keyFile: string } {
    return {
      caFile: this.caFile,
      certFile: join(this.folder, "user-admin", "user.crt"),
      keyFile: join(this.folder, "user-admin", "user.key"),
    };
  }

  isRunning(nodeId: number): boolean {
    return this.#broker(nodeId).isRunning;
  }

  /** Stops a broker if it runs, and starts it in this process with these flags. */
  restart(nodeId: number, flags: readonly string[] = []): Promise<void> {
    return this.#replace(new InProcessBroker(this.#optionsOf(nodeId, flags)));
  }

  /** Stops a broker if it runs, and starts it in a process of its own. */
  restartAsProcess(nodeId: number, flags: readonly string[] = []): Promise<void> {
    return this.#replace(
      new BrokerProcess({ ...this.#optionsOf(nodeId, flags), logFile: join(this.#parent, `broker-${nodeId}.log`) }),
    );
  }

  /** Kills a broker that has a process of its own, and waits for its end. */
  async kill(nodeId: number): Promise<void> {
    const broker = this.#broker(nodeId);
    assert.ok(broker instanceof BrokerProcess, `broker ${nodeId} has a process of its own`);
    broker.signal("SIGKILL");
    await broker.gone();
  }

  /**
   * Creates a client, which waits for a cluster that is still forming, and is closed with it. It has neither TLS nor
   * credentials unless `options` say so.
   */
  async connect(options: Partial<ConnectOptions>): Promise<Quire> {
    const quire = await connect({ brokers: this.addresses, connectTimeoutMs: WAIT_MS_MAX, ...options });
    this.#clients.push(quire);
    return quire;
  }

  /** Waits until `quire` sees three brokers, and all replicas are complete. */
  async untilComplete(quire: Quire): Promise<void> {
    await untilComplete(quire, { brokers: NODE_IDS.length, timeoutMs: WAIT_MS_MAX });
  }

  /** Runs the command line, with the administrator's profile unless `options` have an environment. */
  quire(args: readonly string[], options: ReusedQuireOptions = {}): Promise<QuireResult> {
    const { environment = { QUIRE_PROFILE: join(this.folder, "user-admin", "profile.yaml") } } = options;
    return this.commands.run(args, { ...options, environment });
  }

  /** Like `quire`, for a command that must succeed. Returns its output. */
  async succeed(args: readonly string[], options: ReusedQuireOptions = {}): Promise<string> {
    const { code, stdout, stderr } = await this.quire(args, options);
    assert.equal(code, 0, `quire ${args.join(" ")}: ${stderr}`);
    return stdout;
  }

  /** Returns the log of a broker since its last start. */
  logOf(nodeId: number): Record<string, unknown>[] {
    const broker = this.#broker(nodeId);
    return broker instanceof BrokerProcess ? jsonLines(broker.logFile) : broker.log;
  }

  /** Returns the audit logs of all brokers, one after the other. */
  audited(): Record<string, unknown>[] {
    return NODE_IDS.flatMap((nodeId) => jsonLines(join(this.folder, `broker-${nodeId}`, "audit.log")));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.#clients.map((quire) => quire.close({ timeoutMs: 1_000 })));
    await this.commands.close();
    await Promise.all(
      [...this.#brokers.values()].map((broker) =>
        broker instanceof BrokerProcess ? this.kill(broker.nodeId) : broker.stop(),
      ),
    );
    fs.rmSync(this.#parent, { recursive: true, force: true });
  }

  #broker(nodeId: number): InProcessBroker | BrokerProcess {
    return this.#brokers.get(nodeId) ?? assert.fail(`there is no broker ${nodeId}`);
  }

  #optionsOf(nodeId: number, flags: readonly string[]): InProcessBrokerOptions {
    return {
      nodeId,
      address: `localhost:${this.portsOf(nodeId).client}`,
      flags: ["--config", join(this.folder, `broker-${nodeId}`, "quire.yaml"), ...flags],
    };
  }

  async #replace(broker: InProcessBroker | BrokerProcess): Promise<void> {
    await this.#brokers.get(broker.nodeId)?.stop();
    this.#brokers.set(broker.nodeId, broker);
    await broker.start();
  }
}

/** The last line may be incomplete, because the broker is still writing. */
const jsonLines = (path: string): Record<string, unknown>[] =>
  fs
    .readFileSync(path, "utf8")
    .split("\n")
    .slice(0, -1)
    .filter((line) => line.startsWith("{"))
    .map((line) => JSON.parse(line) as Record<string, unknown>);
