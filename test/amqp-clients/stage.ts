import { delimiter } from "node:path";
import { CLIENT_FOLDER, ClientStage, stageTests } from "../support/outside-clients/client-stage.js";
import type { Program } from "../support/outside-clients/program.js";
import type { SecuredCluster } from "../support/with-secured-cluster.js";
import { sourceOf } from "./source-of.js";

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

  startPython(name: string, args: readonly string[], env: Readonly<Record<string, string>> = {}): Program {
    const path = [CLIENT_FOLDER, sourceOf("python")].join(delimiter);
    return this.start(name, ["python3", "-u", "-B", ...args], { cwd: this.folder, env: { PYTHONPATH: path, ...env } });
  }
}
