/**
 * Follows the manual with the real helm and the real control plane of Kubernetes. Each check continues with the cluster
 * of the one before.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { after, before, test } from "node:test";
import { connect, type Quire } from "quiremq";
import { ControlPlane } from "./control-plane.ts";
import { fakeCertManager } from "./fake-cert-manager.ts";
import { startLedger } from "./ledger.ts";
import { Network } from "./network.ts";
import { Nodes } from "./nodes.ts";
import { prepared } from "./prepared.ts";
import type { PodContext } from "./running-pod.ts";
import { attempt, eventually, run } from "./tools.ts";

const BROKERS = ["quire.quire.svc.cluster.local:9701"];
const MIB = 1024 * 1024;
const { folder, image } = prepared();
const api = new ControlPlane(folder);
const hooks: PodContext["hooks"] = {};
const nodes = new Nodes({ api, network: await Network.create(folder), image, folder, hooks });
const caFile = join(folder, "quire-cluster/user-admin/ca.crt");
let quire: Quire | undefined;
let checkLedger: () => Promise<void>;

const admin = (): Quire => quire ?? assert.fail("the cluster was not installed");
const inShell = { cwd: folder, env: { PATH: `${folder}/bin:${process.env["PATH"]}` } };
const kubectl = (...args: string[]): Promise<string> => run(["kubectl", "--namespace=quire", ...args]);
const upgrade = (values: string) =>
  attempt(["helm", "upgrade", "quire", "deploy/helm/quire", "--namespace=quire", "--reuse-values", `--set=${values}`]);
const rolledOut = (): Promise<string> => kubectl("rollout", "status", "statefulset/quire", "--timeout=10m");
const brokerPods = (from = 0): string[] =>
  nodes.history.slice(from).flatMap(({ name }) => (/^quire-\d+$/.test(name) ? [name] : []));
const nodeIds = async (): Promise<number[]> => (await admin().cluster()).brokers.map(({ nodeId }) => nodeId);
const evict = async (name: string): Promise<number> =>
  (
    await api.send("POST", `/api/v1/namespaces/quire/pods/${name}/eviction?dryRun=All`, {
      apiVersion: "policy/v1",
      kind: "Eviction",
      metadata: { name },
    })
  ).status;

/** Runs the block of commands in the manual that contains `mark`. */
function followManual(mark: string): Promise<string> {
  const blocks = ["docs/operate/deployment.md", "docs/reference/deployment.md"].flatMap((page) =>
    [...readFileSync(page, "utf8").matchAll(/```sh\n([^`]*)```/g)].map(([, block = ""]) => block),
  );
  return run(
    [
      "bash",
      "-ec",
      blocks.find((block) => block.includes(mark)) ?? assert.fail(`the manual has no block with ${mark}`),
    ],
    inShell,
  );
}

before(async () => {
  mkdirSync(join(folder, "bin"));
  writeFileSync(
    join(folder, "bin/quire"),
    `#!/bin/sh\nexec "${process.execPath}" "${resolve("dist/package/quire.js")}" "$@"\n`,
    { mode: 0o755 },
  );
  symlinkSync(resolve("deploy"), join(folder, "deploy"));
  await api.start();
  await nodes.start(["a", "a", "b", "b", "c", "c"]);
});

after(async () => {
  await quire?.close();
  delete hooks.beforeStop;
  await nodes.stop().finally(() => api.stop());
});

test("the manual installs three brokers in three zones, which require TLS and logins", async () => {
  await followManual("kubectl create namespace");
  await run(["kubectl", "label", "namespace", "quire", "pod-security.kubernetes.io/enforce=restricted"]);
  await followManual("create secret generic quire-brokers");
  assert.match(await followManual("helm install"), /connect to quire.quire.svc.cluster.local:9701/);
  const [certFile, keyFile] = [caFile.replace("ca.crt", "user.crt"), caFile.replace("ca.crt", "user.key")];
  quire = await connect({ brokers: BROKERS, tls: { caFile, certFile, keyFile } });
  assert.deepEqual((await quire.cluster()).brokers.map(({ rack }) => rack).sort(), ["a", "b", "c"]);
  await assert.rejects(connect({ brokers: BROKERS, tls: { caFile } }), { status: "UNAUTHENTICATED" });
  const inPod = await nodes.pod("quire-1").container?.exec(["sh", "-c", "quire whoami && env"]);
  assert.match(inPod?.output ?? "", /^User +admin[\s\S]*^QUIRE_PORT=tcp:/m);
  checkLedger = await startLedger(quire, "ledger");
});

test("an upgrade restarts one pod at a time, each when the one before has caught up at its new address", async (context) => {
  const [from, bulk] = [nodes.history.length, admin().topic<string>("bulk")];
  await bulk.create({ partitions: 1, replicas: 3 });
  const missingAtStops: number[] = [];
  hooks.beforeStop = async ({ name }) => {
    if (/^quire-\d$/.test(name))
      missingAtStops.push(Math.max(...(await admin().cluster()).brokers.map(({ missingBytes = 0 }) => missingBytes)));
    if (name === "quire-2") await nodes.pod("quire-3").host.throttle("10gbit");
  };
  hooks.beforeStart = async ({ name, host }) => {
    if (name !== "quire-3") return;
    // The broker misses records, and needs much longer to copy them than to start.
    for (let count = 0; count < 8; count += 1) await bulk.send(randomBytes(MIB / 4).toString("hex"));
    if (!(await host.throttle("6mbit")))
      context.diagnostic("tc cannot slow the link down here, so the broker catches up quickly");
  };
  context.after(() => Object.assign(hooks, { beforeStart: undefined, beforeStop: undefined }));
  const old = brokerPods().map((name) => nodes.pod(name));
  const { code, output } = await upgrade("settings.topics.retentionMs=30d");
  assert.equal(code, 0, output);
  await rolledOut();
  assert.deepEqual(brokerPods(from), ["quire-3", "quire-2", "quire-1"]);
  assert.ok(
    missingAtStops.length === 3 && missingAtStops.every((bytes) => bytes < MIB / 4),
    `missing bytes: ${missingAtStops}`,
  );
  assert.deepEqual(
    old.flatMap(({ exitCodes }) => exitCodes),
    [0, 0, 0],
  );
  assert.match(
    (await nodes.pod("quire-1").container?.exec(["quire", "config"]))?.stdout ?? "",
    /topics.retentionMs +30 d/,
  );
  await bulk.delete();
});

test("a fourth broker joins, and no other pod restarts", async () => {
  const from = nodes.history.length;
  await followManual("certs issue --broker 4");
  await followManual("create secret generic quire-brokers");
  await followManual("replicas=4");
  await rolledOut();
  assert.deepEqual([await nodeIds(), brokerPods(from)], [[1, 2, 3, 4], ["quire-4"]]);
  assert.match((await upgrade("founders=1")).output, /the cluster was created with 3/);
});

test("scaling down first moves the broker's replicas to the others; the notes name its volume, without which it can join again", async () => {
  const lonely = admin().topic<number>("lonely");
  await lonely.create({ partitions: 8, replicas: 1 });
  for (let partition = 0; partition < 8; partition += 1) await lonely.send(partition, { partition });
  assert.ok(((await admin().cluster()).brokers[3]?.replicas ?? 0) > 0, "broker 4 has the only copy of some records");
  const notes = await followManual("replicas=3");
  assert.deepEqual(await nodeIds(), [1, 2, 3]);
  await run(["sh", "-c", /kubectl .* delete pvc data-quire-4$/m.exec(notes)?.[0] ?? assert.fail(notes)]);
  const values: number[] = [];
  for await (const { value } of lonely.read({ from: "earliest", to: "latest" })) values.push(value);
  assert.deepEqual(values.sort(), [0, 1, 2, 3, 4, 5, 6, 7]);
  await lonely.delete();

  await followManual("replicas=4");
  await rolledOut();
  assert.deepEqual(await nodeIds(), [1, 2, 3, 4]);
  await run(["helm", "rollback", "quire", "--namespace=quire"]);
  assert.deepEqual(await nodeIds(), [1, 2, 3], "a rollback removes brokers too");
});

test("a producer has noticed none of this", () => checkLedger());

test("while a broker is down, evictions and upgrades are refused; an upgrade that is forced gets through to that broker and repairs it", async (context) => {
  await eventually("the budget allows one eviction", async () => (await evict("quire-2")) === 201);
  const { promise: repaired, resolve: repair } = Promise.withResolvers<void>();
  context.after(() => repair());
  hooks.beforeStart = async ({ name }) => (name === "quire-1" ? repaired : undefined);
  const healthy = nodes.pod("quire-1");
  await kubectl("delete", "pod", "quire-1");
  await eventually(
    "the budget allows no eviction",
    async () => nodes.pod("quire-1") !== healthy && (await evict("quire-2")) === 429,
  );
  // The new pod never starts its container. Only the pod of the next revision does.
  hooks.beforeStop = async ({ name }) => (name === "quire-1" ? repair() : undefined);

  const from = nodes.history.length;
  assert.equal((await upgrade("podAnnotations.repair=a,hook.completeWithinSeconds=2")).code, 1);
  assert.match(
    nodes.history.at(-1)?.container?.output ?? "",
    /Broker 1: .*broker down[\s\S]*hook.completeWithinSeconds=0/,
  );
  assert.deepEqual(brokerPods(from), []);
  assert.equal((await upgrade("podAnnotations.repair=a,hook.completeWithinSeconds=0")).code, 0);
  await rolledOut();
  assert.deepEqual(brokerPods(from), ["quire-3", "quire-2", "quire-1"]);
});

test("a cluster whose pods all return at once, at new addresses, becomes ready and has its records", async () => {
  await kubectl("scale", "statefulset/quire", "--replicas=0");
  await eventually(
    "all pods are gone",
    async () => !(await kubectl("get", "pods", "--output=name")).match(/quire-\d$/m),
  );
  await kubectl("scale", "statefulset/quire", "--replicas=3");
  await rolledOut();
  const read = await nodes
    .pod("quire-2")
    .container?.exec(["quire", "consume", "ledger", "--from", "earliest", "--count", "6"]);
  assert.equal(read?.stdout.trim().split("\n").length, 6, read?.output);
});

test("the manual recovers a cluster that has lost the volumes of two brokers", async () => {
  await quire?.close();
  const former = nodes.pod("quire-1");
  await followManual("delete pvc data-quire-2 data-quire-3");
  // `kubectl exec` needs a kubelet.
  const inPod = async (command: string): Promise<string> =>
    (await nodes.pod("quire-1").container?.exec(["sh", "-c", command]))?.output ?? "";
  await eventually(
    "the survivor's pod runs",
    async () => nodes.pod("quire-1") !== former && (await inPod("ls /var/lib/quire")).includes("identity"),
  );
  const report = await inPod("quire doctor recover --lost 2,3");
  const recovered = await inPod(/quire doctor recover .*--confirm.*/.exec(report)?.[0] ?? assert.fail(report));
  await followManual("rollout undo");
  await rolledOut();
  const read = await inPod("quire cluster status --wait && quire consume ledger --from earliest --count 6 | wc -l");
  assert.match(read, /^6$/m, recovered + read);
});

test("with cert-manager, a broker waits for the certificate that the chart orders, and then serves the administrator", async () => {
  const issue = await fakeCertManager(api);
  const values = "--set=image.repository=registry.example/quire,tls.source=cert-manager,replicas=1,founders=1";
  await run(["helm", "install", "small", "deploy/helm/quire", "--namespace=other", "--create-namespace", values]);
  await issue("other");
  await run(["kubectl", "--namespace=other", "rollout", "status", "statefulset/small-quire", "--timeout=10m"]);
  await run([
    "helm",
    "upgrade",
    "small",
    "deploy/helm/quire",
    "--namespace=other",
    "--reuse-values",
    "--set=replicas=2",
  ]);
  await eventually(
    "the new broker waits",
    () => nodes.pod("small-quire-2").container?.output.includes("waiting for /run/quire/tls/broker-2.crt") === true,
  );
  await issue("other");
  await eventually("the new broker is ready", () => nodes.pod("small-quire-2").isReady);
});
