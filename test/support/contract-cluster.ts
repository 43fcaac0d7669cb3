import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { untilComplete } from "../../src/cli/status/until-complete.ts";
import type { Quire } from "../../src/client/index.ts";
import { allListeners, listeners } from "../../src/node/settings.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { makeCertificates } from "./certificates.ts";
import { InProcessCluster, STEADY_LEADERS } from "./in-process-cluster.ts";
import { until, WAIT_MS_MAX } from "./until.ts";

export interface Certificate {
  readonly cert: Buffer;
  readonly key: Buffer;
}

/** The brokers expect a PROXY header from this address. Only Linux has it. */
export const BALANCER = "127.0.0.2";

export const NODE_IDS = [1, 2, 3] as const;

/**
 * The series that count what a broker holds for requests and streams of clients. The suite's administrator only watches
 * the metadata.
 */
const HELD =
  /^(quire_\w*request_bytes|quire_memory_bytes\{purpose="(produce_inflight|subscribe)"|quire_client_streams\{(?!.*Watch)).* (?!0$)\S+$/gm;

/** Three brokers in this process that require TLS and logins, with every listener of the table. */
export class ContractCluster implements AsyncDisposable {
  readonly brokers: InProcessCluster;
  readonly admin: Quire;
  readonly ca: Buffer;
  readonly adminCertificate: Certificate;
  /** Of broker 1. */
  readonly managementPorts: readonly { readonly name: string; readonly path: string; readonly port: number }[];
  readonly #folder: string;

  private constructor(parts: {
    brokers: InProcessCluster;
    admin: Quire;
    ca: Buffer;
    adminCertificate: Certificate;
    managementPorts: ContractCluster["managementPorts"];
    folder: string;
  }) {
    this.brokers = parts.brokers;
    this.admin = parts.admin;
    this.ca = parts.ca;
    this.adminCertificate = parts.adminCertificate;
    this.managementPorts = parts.managementPorts;
    this.#folder = parts.folder;
  }

  static async start(): Promise<ContractCluster> {
    const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
    const { caFile, broker, user } = await makeCertificates(folder, { brokers: NODE_IDS, users: ["admin"] });
    const ports = await freePorts(listeners.length);
    const managementPorts = listeners.flatMap(({ management }, at) =>
      management ? { ...management, port: ports[at] ?? 0 } : [],
    );
    const brokers = await InProcessCluster.start({
      http: true,
      flags: [
        ...STEADY_LEADERS,
        ...["--proxy-addresses", BALANCER],
        ...[
          "--tls-ca-file",
          caFile,
          "--tls-client-ca-file",
          caFile,
          "--auth-mode",
          "required",
          "--auth-administrators",
          "admin",
        ],
        ...[
          "--http-open-metrics",
          "true",
          ...allListeners.flatMap(({ option, repeats }) => (repeats ? [] : [`--${option}-listen`, "127.0.0.1:0"])),
        ],
      ],
      flagsOf: (id) => [
        "--tls-cert-file",
        broker(id).certFile,
        "--tls-key-file",
        broker(id).keyFile,
        "--audit-file",
        join(folder, `audit-${id}.log`),
        ...managementPorts.flatMap(({ name, port }) => (id === 1 ? [`--${name}-listen`, `127.0.0.1:${port}`] : [])),
      ],
    });
    try {
      const admin = await brokers.connect({ tls: { caFile, ...user("admin") }, connectTimeoutMs: WAIT_MS_MAX });
      await untilComplete(admin, { brokers: NODE_IDS.length, timeoutMs: WAIT_MS_MAX });
      const adminCertificate = { cert: readFileSync(user("admin").certFile), key: readFileSync(user("admin").keyFile) };
      return new ContractCluster({
        brokers,
        admin,
        ca: readFileSync(caFile),
        adminCertificate,
        managementPorts,
        folder,
      });
    } catch (thrown) {
      await brokers[Symbol.asyncDispose]();
      rmSync(folder, { recursive: true, force: true });
      throw thrown;
    }
  }

  /** Returns the address that the broker announces for a protocol. */
  async addressOf(nodeId: number, protocol: string): Promise<string> {
    let address: string | undefined;
    await until(async () => {
      const broker = (await this.admin.cluster()).brokers.find((each) => each.nodeId === nodeId);
      address = protocol === "grpc" ? broker?.address : broker?.listeners?.[protocol];
      return address !== undefined;
    });
    return address ?? "";
  }

  /** Returns the complete lines of a broker's audit log. */
  audited(nodeId: number): Record<string, unknown>[] {
    const lines = readFileSync(join(this.#folder, `audit-${nodeId}.log`), "utf8").split("\n");
    return lines.slice(0, -1).map((line) => JSON.parse(line));
  }

  /** Waits until the metrics of a broker show no memory and no stream that belongs to a client. */
  async untilNothingHeld(nodeId: number): Promise<void> {
    let held: string[] = [];
    await until(async () => {
      const metrics = await new Promise<string>((resolve, reject) => {
        const url = `https://${this.brokers.httpAddresses[nodeId - 1]}/metrics`;
        get(url, { ca: this.ca, agent: false }, (response) => resolve(text(response))).on("error", reject);
      });
      assert.match(metrics, /^quire_memory_bytes\{purpose="subscribe"/m);
      held = metrics.match(HELD) ?? [];
      return held.length === 0;
    }).catch((cause: unknown) => assert.fail(`broker ${nodeId} holds ${held.join(", ")}: ${cause}`));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.brokers[Symbol.asyncDispose]();
    rmSync(this.#folder, { recursive: true, force: true });
  }
}
