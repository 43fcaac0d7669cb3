import assert from "node:assert/strict";
import { get as getHttp } from "node:http";
import { get as getHttps } from "node:https";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Container } from "./container.ts";
import type { ControlPlane } from "./control-plane.ts";
import type { Image } from "./image.ts";
import type { ContainerSpec, Pod, Probe } from "./kubernetes-objects.ts";
import type { Host, Network } from "./network.ts";
import { environmentOf, expand, syncVolume } from "./pod-inputs.ts";

export interface PodContext {
  readonly api: ControlPlane;
  readonly network: Network;
  readonly image: Image;
  readonly folder: string;
  /** Lets a check delay the start or the stop of a pod. */
  readonly hooks: { beforeStart?: (pod: RunningPod) => Promise<void>; beforeStop?: (pod: RunningPod) => Promise<void> };
}

const RESTART_PAUSE_MS = 3_000;
const VOLUME_PERIOD_MS = 2_000;

/** Does for one pod what a kubelet does: volumes, containers, restarts, probes, status, and the end. */
export class RunningPod {
  readonly pod: Pod;
  readonly host: Host;
  /** Those of the main container, in order. */
  readonly exitCodes: (number | string)[] = [];
  container: Container | undefined;
  isReady = false;
  readonly #context: PodContext;
  readonly #volumes = new Map<string, string | undefined>();
  #isStopping = false;
  #phase = "Pending";
  #reports: Promise<unknown> = Promise.resolve();

  constructor(context: PodContext, pod: Pod, host: Host) {
    this.#context = context;
    this.pod = pod;
    this.host = host;
  }

  get name(): string {
    return this.pod.metadata.name;
  }

  /** Resolves when the pod's containers have ended for good. */
  async run(): Promise<void> {
    while (!this.#isStopping && !(await this.#syncVolumes())) await sleep(VOLUME_PERIOD_MS / 4);
    await this.#context.hooks.beforeStart?.(this);
    await this.#report();
    for (const spec of this.pod.spec.initContainers ?? [])
      while (!this.#isStopping && (await this.#runContainer(spec)) !== 0) await sleep(RESTART_PAUSE_MS);
    this.#phase = "Running";
    while (!this.#isStopping) {
      this.exitCodes.push(await this.#runContainer(this.pod.spec.containers[0]));
      if (this.pod.spec.restartPolicy === "Never" || this.#isStopping) break;
      await this.#report();
      await sleep(RESTART_PAUSE_MS);
    }
    this.#phase = this.exitCodes.at(-1) === 0 ? "Succeeded" : "Failed";
    await this.#report();
  }

  async stop(): Promise<void> {
    await this.#context.hooks.beforeStop?.(this);
    this.#isStopping = true;
    await this.container?.stop(1_000 * this.pod.spec.terminationGracePeriodSeconds);
  }

  async #syncVolumes(volumes = this.pod.spec.volumes ?? []): Promise<boolean> {
    const { api, folder } = this.#context;
    const folders = { pod: join(folder, "pods", this.pod.metadata.uid), disks: join(folder, "disks") };
    for (const volume of volumes) this.#volumes.set(volume.name, await syncVolume(api, this.pod, volume, folders));
    return ![...this.#volumes.values()].includes(undefined);
  }

  async #runContainer(spec: ContainerSpec): Promise<number | string> {
    const { api, network, image, folder } = this.#context;
    const env = await environmentOf(api, this.pod, spec, this.host.address);
    if (this.#isStopping) return 0;
    const { runAsUser, runAsGroup } = this.pod.spec.securityContext;
    const mounts = (spec.volumeMounts ?? []).map(({ name, mountPath, readOnly = false }) => {
      return {
        source: this.#volumes.get(name) ?? assert.fail(`there is no volume ${name}`),
        target: mountPath,
        isReadOnly: readOnly,
      };
    });
    const command = spec.command.map((word) => expand(word, env));
    const logFile = join(folder, `${this.name}.log`);
    const container = new Container({
      image,
      network,
      host: this.host,
      command,
      env,
      mounts,
      user: `${runAsUser}:${runAsGroup}`,
      logFile,
    });
    this.container = container;
    const changing = this.pod.spec.volumes?.filter(
      ({ name, projected }) => projected && spec.volumeMounts?.some((mount) => mount.name === name),
    );
    const refresh = async (): Promise<void> => {
      while (await isStillRunning(container, VOLUME_PERIOD_MS)) await this.#syncVolumes(changing);
    };
    const [code] = await Promise.all([container.exited, this.#report(), refresh(), this.#probe(container, spec)]);
    this.isReady = false;
    return code;
  }

  async #probe(container: Container, spec: ContainerSpec): Promise<void> {
    /**
     * Passes each verdict to `judged` until that returns false. A failure counts only after `failureThreshold`
     * attempts.
     */
    const repeat = async (
      probe: Probe | undefined,
      judged: (hasPassed: boolean) => Promise<boolean>,
    ): Promise<void> => {
      if (probe === undefined) return;
      const port = spec.ports?.find(({ name }) => name === probe.httpGet.port)?.containerPort;
      let failures = 0;
      do {
        failures = (await passes(probe, `${this.host.address}:${port}`)) ? 0 : failures + 1;
        if ((failures === 0 || failures >= probe.failureThreshold) && !(await judged(failures === 0))) return;
      } while (await isStillRunning(container, 1_000 * probe.periodSeconds));
    };
    const stopUnless = async (hasPassed: boolean): Promise<boolean> => {
      if (!hasPassed) await container.stop();
      return hasPassed;
    };
    await repeat(spec.startupProbe, async (hasPassed) => (await stopUnless(hasPassed)) && false);
    const readiness = repeat(spec.readinessProbe, async (hasPassed) => {
      if (hasPassed === this.isReady) return true;
      this.isReady = hasPassed;
      await this.#report();
      return true;
    });
    await Promise.all([readiness, repeat(spec.livenessProbe, stopUnless)]);
  }

  /** Reports are sent in order, so that an earlier one cannot overwrite a later one. */
  async #report(): Promise<void> {
    const { namespace, name, uid } = this.pod.metadata;
    const { address } = this.host;
    const conditions = [
      {
        type: "Ready",
        status: this.isReady ? "True" : "False",
        lastTransitionTime: `${new Date().toISOString().slice(0, 19)}Z`,
      },
    ];
    const patch = {
      metadata: { uid },
      status: { phase: this.#phase, podIP: address, podIPs: [{ ip: address }], conditions },
    };
    this.#reports = this.#reports.then(() =>
      this.#context.api.call("PATCH", `/api/v1/namespaces/${namespace}/pods/${name}/status`, patch),
    );
    await this.#reports;
  }
}

const isStillRunning = (container: Container, afterMs: number): Promise<boolean> =>
  Promise.race([container.exited.then(() => false), sleep(afterMs, true, { ref: false })]);

/** Like a kubelet, this calls the pod by its address, and does not check its certificate. */
function passes({ httpGet: { scheme, path }, timeoutSeconds }: Probe, address: string): Promise<boolean> {
  const options = { agent: false, rejectUnauthorized: false, signal: AbortSignal.timeout(1_000 * timeoutSeconds) };
  return new Promise((resolve) => {
    const url = `${scheme.toLowerCase()}://${address}${path}`;
    (scheme === "HTTPS" ? getHttps : getHttp)(url, options, (answer) => resolve(answer.resume().statusCode === 200)).on(
      "error",
      () => resolve(false),
    );
  });
}
