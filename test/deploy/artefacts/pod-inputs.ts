/** The variables and files that Kubernetes gives to the containers of a pod. */
import assert from "node:assert/strict";
import { chmodSync, chownSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { API_PORT, type ControlPlane } from "./control-plane.ts";
import type { Claim, ContainerSpec, Pod, Projection, Service, Volume } from "./kubernetes-objects.ts";
import { OWN_ADDRESS } from "./network.ts";

type Variables = Record<string, string>;

/** Replaces `$(NAME)` if the variable exists, and `$$` by `$`. */
export const expand = (text: string, variables: Variables): string =>
  text.replace(/\$\$|\$\(([^)]*)\)/g, (all, name: string | undefined) =>
    name === undefined ? "$" : (variables[name] ?? all),
  );

export async function environmentOf(
  api: ControlPlane,
  pod: Pod,
  container: ContainerSpec,
  podIp: string,
): Promise<Variables> {
  const services = await api.list<Service>(`/api/v1/namespaces/${pod.metadata.namespace}/services`);
  const variables: Variables = {
    HOSTNAME: pod.metadata.name,
    KUBERNETES_SERVICE_HOST: OWN_ADDRESS,
    KUBERNETES_SERVICE_PORT: String(API_PORT),
  };
  Object.assign(variables, ...services.filter(({ spec }) => spec.clusterIP !== "None").map(serviceVariables));
  for (const { name, value = "", valueFrom } of container.env)
    variables[name] = valueFrom ? fieldOf(pod, valueFrom.fieldRef.fieldPath, podIp) : expand(value, variables);
  return variables;
}

function fieldOf({ metadata, spec }: Pod, path: string, podIp: string): string {
  if (path === "status.podIP") return podIp;
  if (path === "spec.nodeName") return spec.nodeName ?? "";
  return (
    metadata.labels?.[
      /^metadata\.labels\['(.+)'\]$/.exec(path)?.[1] ?? assert.fail(`the field ${path} is not imitated`)
    ] ?? ""
  );
}

function serviceVariables({ metadata, spec: { clusterIP, ports } }: Service): Variables {
  const upper = (name: string): string => name.toUpperCase().replaceAll("-", "_");
  const variables: Variables = {
    SERVICE_HOST: clusterIP,
    SERVICE_PORT: String(ports[0].port),
    PORT: `tcp://${clusterIP}:${ports[0].port}`,
  };
  for (const { name, port } of ports) {
    variables[`SERVICE_PORT_${upper(name)}`] = String(port);
    const parts = { "": `tcp://${clusterIP}:${port}`, _PROTO: "tcp", _PORT: String(port), _ADDR: clusterIP };
    for (const [suffix, value] of Object.entries(parts)) variables[`PORT_${port}_TCP${suffix}`] = value;
  }
  return Object.fromEntries(
    Object.entries(variables).map(([name, value]) => [`${upper(metadata.name)}_${name}`, value]),
  );
}

/**
 * Makes or updates a volume, and returns its folder. Undefined while its Secret is missing. The files belong to root
 * and to the pod's `fsGroup`.
 */
export async function syncVolume(
  api: ControlPlane,
  pod: Pod,
  volume: Volume,
  folders: { pod: string; disks: string },
): Promise<string | undefined> {
  const { persistentVolumeClaim, emptyDir, configMap, secret, projected } = volume;
  const { fsGroup } = pod.spec.securityContext;
  const claimPath = `/api/v1/namespaces/${pod.metadata.namespace}/persistentvolumeclaims/${persistentVolumeClaim?.claimName}`;
  const claim = persistentVolumeClaim && (await api.call<Claim>("GET", claimPath));
  const folder = claim ? join(folders.disks, claim.metadata.uid) : join(folders.pod, volume.name);
  mkdirSync(folder, { recursive: true });
  chownSync(folder, 0, fsGroup);
  chmodSync(folder, 0o2775);
  if (persistentVolumeClaim ?? emptyDir) return folder;
  const sources = projected?.sources ?? [
    configMap
      ? { configMap }
      : { secret: { name: secret?.secretName ?? assert.fail(`${volume.name} is not imitated`) } },
  ];
  const contents = await Promise.all(sources.map((source) => filesOf(api, pod, source)));
  if (contents.includes(undefined)) return undefined;
  for (const [name, content] of contents.flatMap((files) => Object.entries(files ?? {}))) {
    const file = join(folder, name);
    if (existsSync(file) && readFileSync(file, "utf8") === content) continue;
    writeFileSync(`${file}.new`, content, { mode: (projected ?? configMap ?? secret)?.defaultMode });
    renameSync(`${file}.new`, file);
  }
  return folder;
}

async function filesOf(
  api: ControlPlane,
  pod: Pod,
  { secret, configMap, serviceAccountToken }: Projection,
): Promise<Variables | undefined> {
  const namespace = `/api/v1/namespaces/${pod.metadata.namespace}`;
  if (configMap) return (await api.call<{ data: Variables }>("GET", `${namespace}/configmaps/${configMap.name}`))?.data;
  if (serviceAccountToken) {
    const made = await api.call<{ status: { token: string } }>(
      "POST",
      `${namespace}/serviceaccounts/${pod.spec.serviceAccountName}/token`,
      { spec: {} },
    );
    return made && { [serviceAccountToken.path]: made.status.token };
  }
  const found = await api.call<{ data: Variables }>("GET", `${namespace}/secrets/${secret?.name}`);
  if (found === undefined) return secret?.optional ? {} : undefined;
  const items = secret?.items ?? Object.keys(found.data).map((key) => ({ key, path: key }));
  return Object.fromEntries(
    items.map(({ key, path }) => [path, Buffer.from(found.data[key] ?? "", "base64").toString()]),
  );
}
