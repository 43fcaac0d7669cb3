import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createDisk } from "./container.ts";
import type { Claim, EndpointSlice, Pod } from "./kubernetes-objects.ts";
import { type PodContext, RunningPod } from "./running-pod.ts";

const ZONE_LABEL = "topology.kubernetes.io/zone";

/** Stands in for what Kubernetes has besides its control plane: the kubelets of some nodes, their disks, and DNS. */
export class Nodes {
  /** Every pod that has run, in the order of their starts. */
  readonly history: RunningPod[] = [];
  readonly #context: PodContext;
  readonly #pods = new Map<
    string,
    { readonly running: RunningPod; readonly done: Promise<void>; deleted?: Promise<void> }
  >();
  readonly #provided = new Set<string>();
  #loop: Promise<void> | undefined;
  #isStopped = false;

  constructor(context: PodContext) {
    this.#context = context;
  }

  /** Makes a node for each item of `zones`. */
  async start(zones: readonly string[]): Promise<void> {
    for (const [at, zone] of zones.entries()) {
      const name = `node-${at + 1}`;
      const room = { cpu: "8", memory: "16Gi", pods: "100" };
      const metadata = { name, labels: { "kubernetes.io/hostname": name, [ZONE_LABEL]: zone } };
      await this.#context.api.call("POST", "/api/v1/nodes", {
        metadata,
        status: { capacity: room, allocatable: room },
      });
    }
    this.#loop = this.#watch();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#loop;
    await Promise.all(
      [...this.#pods.values()].flatMap(({ running, done, deleted }) => [deleted ?? running.stop(), done]),
    );
  }

  /** The latest pod of this name. */
  pod(name: string): RunningPod {
    return this.history.findLast((pod) => pod.name === name) ?? assert.fail(`no pod ${name} has started`);
  }

  async #watch(): Promise<void> {
    const { api, network } = this.#context;
    for (; !this.#isStopped; await sleep(500)) {
      for (const claim of await api.list<Claim>("/api/v1/persistentvolumeclaims")) await this.#provide(claim);
      for (const pod of await api.list<Pod>("/api/v1/pods"))
        if (pod.spec.nodeName !== undefined) await this.#follow(pod);
      network.setNames((await api.list<EndpointSlice>("/apis/discovery.k8s.io/v1/endpointslices")).flatMap(namesOf));
    }
  }

  async #follow(pod: Pod): Promise<void> {
    const { uid, name, namespace, deletionTimestamp } = pod.metadata;
    const known = this.#pods.get(uid);
    if (known === undefined) {
      const running = new RunningPod(this.#context, pod, await this.#context.network.addHost());
      this.history.push(running);
      this.#pods.set(uid, { running, done: running.run() });
    } else if (deletionTimestamp !== undefined) {
      known.deleted ??= Promise.all([known.running.stop(), known.done]).then(async () => {
        await known.running.host.remove();
        // The controller of a StatefulSet may have deleted the ended pod already, and made its successor.
        await this.#context.api.send("DELETE", `/api/v1/namespaces/${namespace}/pods/${name}`, {
          gracePeriodSeconds: 0,
          preconditions: { uid },
        });
      });
    }
  }

  async #provide({ metadata: { name, namespace, uid }, spec }: Claim): Promise<void> {
    if (this.#provided.has(uid)) return;
    this.#provided.add(uid);
    const path = await createDisk(join(this.#context.folder, "disks", uid));
    mkdirSync(join(path, "lost+found"), { mode: 0o700 });
    const volume = {
      accessModes: spec.accessModes,
      capacity: spec.resources.requests,
      claimRef: { name, namespace, uid },
      hostPath: { path },
    };
    await this.#context.api.call("POST", "/api/v1/persistentvolumes", { metadata: { name: uid }, spec: volume });
  }
}

/** A Service's name leads straight to its endpoints, because nothing here translates its address. */
function namesOf({ metadata, endpoints }: EndpointSlice): [name: string, address: string][] {
  const service = `${metadata.labels?.["kubernetes.io/service-name"]}.${metadata.namespace}.svc.cluster.local`;
  return (endpoints ?? [])
    .filter(({ conditions }) => conditions.ready)
    .flatMap(({ hostname, addresses: [address] }) =>
      [service, ...(hostname ? [`${hostname}.${service}`] : [])].map((name): [string, string] => [name, address]),
    );
}
