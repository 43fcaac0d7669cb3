import { type ChildProcess, spawn } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { createDisk } from "./container.ts";
import { OWN_ADDRESS } from "./network.ts";
import { eventually } from "./tools.ts";

export const API_PORT = 6443;
const SERVER = `https://${OWN_ADDRESS}:${API_PORT}`;
const ETCD = "http://127.0.0.1:2379";
/** The controllers that watch nodes are left out, because the nodes here send no heartbeats. */
const CONTROLLERS =
  "statefulset,job,disruption,endpointslice,garbagecollector,persistentvolume-binder,pvc-protection,serviceaccount,root-ca-cert-publisher";

/**
 * The real control plane of Kubernetes, in the network of this process. helm and kubectl find it in the home folder.
 */
export class ControlPlane {
  readonly #folder: string;
  readonly #token = randomUUID();
  readonly #processes: ChildProcess[] = [];

  constructor(folder: string) {
    this.#folder = folder;
  }

  async start(): Promise<void> {
    const [key, tokens, kubeconfig] = ["accounts.key", "tokens.csv", ".kube/config"].map((name) =>
      join(this.#folder, name),
    ) as [string, string, string];
    writeFileSync(
      key,
      generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ type: "sec1", format: "pem" }),
      { mode: 0o600 },
    );
    writeFileSync(tokens, `${this.#token},test,test,system:masters\n`, { mode: 0o600 });
    mkdirSync(join(this.#folder, ".kube"));
    const config = {
      apiVersion: "v1",
      kind: "Config",
      clusters: [{ name: "test", cluster: { server: SERVER, "certificate-authority": this.#caFile } }],
      users: [{ name: "test", user: { token: this.#token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
      "current-context": "test",
    };
    writeFileSync(kubeconfig, JSON.stringify(config), { mode: 0o600 });
    this.#spawn("etcd", [
      `--data-dir=${await createDisk(join(this.#folder, "etcd"))}`,
      `--listen-client-urls=${ETCD}`,
      `--advertise-client-urls=${ETCD}`,
    ]);
    this.#spawn("kube-apiserver", [
      ...[
        `--etcd-servers=${ETCD}`,
        `--cert-dir=${this.#folder}`,
        `--advertise-address=${OWN_ADDRESS}`,
        `--secure-port=${API_PORT}`,
      ],
      ...[
        `--token-auth-file=${tokens}`,
        "--authorization-mode=RBAC",
        "--disable-admission-plugins=TaintNodesByCondition",
      ],
      ...[
        `--service-account-key-file=${key}`,
        `--service-account-signing-key-file=${key}`,
        `--service-account-issuer=${SERVER}`,
      ],
      "--service-cluster-ip-range=10.79.0.0/24",
    ]);
    await eventually("the API server is ready", async () => (await this.send("GET", "/readyz")).status === 200);
    const shared = [`--kubeconfig=${kubeconfig}`, "--leader-elect=false", "--secure-port=0"];
    const plugins = `--flex-volume-plugin-dir=${join(this.#folder, "plugins")}`;
    this.#spawn("kube-controller-manager", [
      ...shared,
      plugins,
      `--controllers=${CONTROLLERS}`,
      `--root-ca-file=${this.#caFile}`,
      "--pvclaimbinder-sync-period=1s",
    ]);
    this.#spawn("kube-scheduler", shared);
  }

  stop(): void {
    for (const child of this.#processes) child.kill("SIGKILL");
  }

  async send(method: string, path: string, body?: object): Promise<{ readonly status: number; readonly body: string }> {
    const content = body === undefined ? "" : JSON.stringify(body);
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const headers = {
      authorization: `Bearer ${this.#token}`,
      "content-type": type,
      "content-length": Buffer.byteLength(content),
    };
    const sent = request(`${SERVER}${path}`, { method, headers, ca: readFileSync(this.#caFile) }).end(content);
    const [answer] = (await once(sent, "response")) as [IncomingMessage];
    return { status: answer.statusCode ?? 0, body: await text(answer) };
  }

  /** Returns the answer, or undefined if the object does not exist. @throws Error if the request is refused */
  async call<T>(method: string, path: string, body?: object): Promise<T | undefined> {
    const answer = await this.send(method, path, body);
    if (answer.status === 404) return undefined;
    if (answer.status >= 300) throw new Error(`${method} ${path}: ${answer.body}`);
    return JSON.parse(answer.body) as T;
  }

  async list<T>(path: string): Promise<readonly T[]> {
    return (await this.call<{ items: T[] }>("GET", path))?.items ?? [];
  }

  get #caFile(): string {
    return join(this.#folder, "apiserver.crt");
  }

  #spawn(program: string, args: readonly string[]): void {
    const log = openSync(join(this.#folder, `${program}.log`), "w");
    this.#processes.push(spawn(program, args, { stdio: ["ignore", log, log] }));
  }
}
