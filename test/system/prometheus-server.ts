import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parse, stringify } from "yaml";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { until } from "./test-cluster.ts";

interface Configuration {
  rule_files: string[];
  scrape_configs: { static_configs: { targets: string[] }[] }[];
}
interface Alert {
  readonly state: "pending" | "firing";
  readonly labels: Readonly<Record<string, string>>;
}
type Labels = Readonly<Record<string, string>>;

/** A Prometheus with the files of `deploy`, in which only the addresses of the brokers are changed. */
export class PrometheusServer implements AsyncDisposable {
  readonly #address: string;
  readonly #process: ChildProcess;

  private constructor(address: string, process: ChildProcess) {
    this.#address = address;
    this.#process = process;
  }

  /** @param folder for its data, configuration and log */
  static async start(folder: string, targets: readonly string[]): Promise<PrometheusServer> {
    const configuration = parse(readFileSync("deploy/prometheus.yml", "utf8")) as Configuration;
    const brokers = configuration.scrape_configs[0]?.static_configs[0];
    assert.ok(brokers !== undefined);
    brokers.targets = [...targets];
    configuration.rule_files = configuration.rule_files.map((file) => resolve("deploy", file));
    writeFileSync(join(folder, "prometheus.yml"), stringify(configuration));

    const [port] = await freePorts(1);
    const address = `127.0.0.1:${port}`;
    const flags = [
      `--config.file=${join(folder, "prometheus.yml")}`,
      `--storage.tsdb.path=${join(folder, "prometheus")}`,
      `--web.listen-address=${address}`,
    ];
    const log = openSync(join(folder, "prometheus.log"), "w");
    const server = new PrometheusServer(address, spawn("prometheus", flags, { stdio: ["ignore", log, log] }));
    closeSync(log);
    await until("Prometheus is ready", () =>
      fetch(`http://${address}/-/ready`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
    return server;
  }

  /** Returns the labels of each time series that an expression returns now. */
  async series(expression: string): Promise<Labels[]> {
    const { result } = (await this.#get(`query?query=${encodeURIComponent(expression)}`)) as {
      result: { metric: Labels }[];
    };
    return result.map(({ metric }) => metric);
  }

  /** Returns the firing alerts by name and the address of the broker. */
  async firing(): Promise<string[]> {
    const { alerts } = (await this.#get("alerts")) as { alerts: Alert[] };
    return alerts
      .filter(({ state }) => state === "firing")
      .map(({ labels }) => `${labels["alertname"]} ${labels["instance"] ?? ""}`);
  }

  async #get(path: string): Promise<unknown> {
    const response = await fetch(`http://${this.#address}/api/v1/${path}`);
    const { data, error } = (await response.json()) as { data?: unknown; error?: string };
    assert.equal(error, undefined, path);
    return data;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#process.exitCode !== null) return;
    this.#process.kill("SIGKILL");
    await once(this.#process, "exit");
  }
}
