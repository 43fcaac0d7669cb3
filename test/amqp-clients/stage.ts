import { delimiter } from "node:path";
import { CLIENT_FOLDER, ClientStage, stageTests } from "../support/outside-clients/client-stage.ts";
import type { Program } from "../support/outside-clients/program.ts";
import { TcpProxy } from "../support/tcp-proxy.ts";
import type { SecuredCluster } from "../support/with-secured-cluster.ts";
import { sourceOf } from "./source-of.ts";

export const PYTHON = ["python3", "-u", "-B"];
export const PYTHON_PATH = [CLIENT_FOLDER, sourceOf("python")].join(delimiter);

export const stageTest = stageTests("amqp", (secured, addresses) => new Stage(secured, addresses));

/** Three brokers with AMQP listeners, and the client programs of one test. */
export class Stage extends ClientStage {
  readonly #urls: readonly string[];

  constructor(secured: SecuredCluster, addresses: readonly string[]) {
    super(secured);
    this.#urls = addresses.map((address) => `amqp://guest:guest@${address}`);
  }

  urlOf(nodeId: number): string {
    return this.#urls[nodeId - 1] ?? "";
  }

  /** Returns the URLs of all brokers, beginning with this one, separated by commas. */
  urlsFrom(nodeId: number): string {
    return [...this.#urls.slice(nodeId - 1), ...this.#urls.slice(0, nodeId - 1)].join(",");
  }

  /** Starts a load balancer for a client that takes one URL. It uses this broker until it fails, and then the next. */
  async balancerFrom(nodeId: number): Promise<{ readonly url: string; readonly proxy: TcpProxy } & AsyncDisposable> {
    const urls = this.urlsFrom(nodeId).split(",");
    const proxy = await TcpProxy.start(...urls.map((url) => Number(new URL(url).port)));
    return { url: `amqp://guest:guest@${proxy.address}`, proxy, [Symbol.asyncDispose]: () => proxy.close() };
  }

  startPython(name: string, args: readonly string[], env: Readonly<Record<string, string>> = {}): Program {
    return this.start(name, [...PYTHON, ...args], { cwd: this.folder, env: { PYTHONPATH: PYTHON_PATH, ...env } });
  }
}
