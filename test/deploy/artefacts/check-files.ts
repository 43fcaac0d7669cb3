/** Checks that need no namespaces. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse, parseAllDocuments } from "yaml";
import { prepared } from "./prepared.ts";
import { attempt, lacks, run } from "./tools.ts";

const CHART = "deploy/helm/quire";
const IMAGE = "--set=image.repository=registry.example/quire";
const EXTERNAL = [
  "--set=settings.kafka.externalListen=0.0.0.0:29092,kafkaExternal.tlsSecret=public",
  '--set-json=kafkaExternal.advertise="kafka-{id}.example.com:9094"',
];
const VARIANTS: Readonly<Record<string, readonly string[]>> = {
  default: [],
  open: [
    "--set=tls.source=none,replicas=1,founders=1,antiAffinity=preferred,hook.enabled=false,metrics.serviceMonitor=true,tiering.keysSecret=keys",
  ],
  external: EXTERNAL,
  full: [
    "--set=settings.processes=auto,settings.tiering.store=s3://history,tiering.roleArn=role,serviceAccountAnnotations.note=c",
    "--set=tls.source=cert-manager,replicas=17,rackLabel=topology.kubernetes.io/zone,storage.className=ssd,priorityClassName=high,image.pullSecrets={pull}",
    "--set=nodeSelector.disk=ssd,tolerations[0].operator=Exists,podLabels.team=a,podAnnotations.note=b,env[0].name=TZ,env[0].value=UTC",
    "--set=metrics.serviceMonitor=true,metrics.tokenSecret=token,metrics.labels.release=prometheus",
    "--set=clusterFile.content=topics: [],clusterFile.passwordsSecret=passwords,clusterFile.prune=true,clusterFile.allowLoss=true",
    "--set-file=metrics.alerts=deploy/alerts.yml",
  ],
};
const skip = lacks("helm");

const template = (...flags: readonly string[]): string[] => [
  "helm",
  "template",
  "quire",
  CHART,
  "--kube-version=1.28.0",
  ...flags,
];
async function rendered(kind: string, ...flags: readonly string[]) {
  const objects = parseAllDocuments(await run(template(IMAGE, ...flags))).map((document) => document.toJS());
  return objects.find((object) => object?.kind === kind);
}

test("hadolint accepts the Dockerfile", { skip: lacks("hadolint") }, async () => {
  await run(["hadolint", "--failure-threshold=style", "Dockerfile"]);
});

test("helm lint accepts the chart in each variant", { skip }, async () => {
  for (const flags of Object.values(VARIANTS))
    await run(["helm", "lint", "--strict", CHART, "--kube-version=1.28.0", IMAGE, ...flags]);
});

test("each variant of the chart fits the schemas of Kubernetes", {
  skip: lacks("helm", "kubernetes-validate"),
}, async () => {
  const file = join(prepared().folder, "rendered.yaml");
  writeFileSync(
    file,
    (await Promise.all(Object.values(VARIANTS).map((flags) => run(template(IMAGE, ...flags))))).join("\n"),
  );
  assert.match(await run(["kubernetes-validate", "--strict", file]), /passed for resource statefulset/);
});

test("the chart refuses wrong values, and names the remedy", { skip }, async () => {
  const refusals: readonly (readonly [string, RegExp])[] = [
    ["image.repository=", /image.repository is not set; build/],
    ["replicaCount=5", /replicaCount/],
    ["replicas=2", /replicas is 2, but the cluster has 3 founders/],
    ["founders=2", /founders/],
    ["tls.source=off", /source/],
    ["settings.nodeId=1", /settings.nodeId is set by the chart/],
    ["settings.machine=a", /would put all pods on one machine/],
    ["settings.processes=auto,kafkaExternal.advertise=k{id}.example:9094", /reaches only the first broker/],
    ["metrics.serviceMonitor=true", /set metrics.tokenSecret, or/],
    ["settings.tiering.store=/history", /the pods share no folder/],
    ["tiering.keysSecret=keys,tiering.roleArn=role", /set only one/],
    ["metrics.alerts=true", /alerts/],
  ];
  for (const [value, message] of refusals) {
    const { code, output } = await attempt(template(IMAGE, `--set=${value}`));
    assert.deepEqual([code, message.test(output)], [1, true], `${value}: ${output}`);
  }
});

test("a Job applies the cluster file, and prunes only if told to", { skip }, async () => {
  const flags = ["--set=clusterFile.content=topics: []", "--show-only=templates/cluster-file.yaml"];
  const argumentsOf = async (...more: string[]) =>
    (await rendered("Job", ...flags, ...more)).spec.template.spec.containers[0].command.slice(4);
  assert.equal(atob((await rendered("ConfigMap", ...flags)).binaryData["cluster.yaml"]), "topics: []");
  assert.deepEqual(await argumentsOf(), ["/run/quire/file/cluster.yaml"]);
  assert.deepEqual(await argumentsOf("--set=clusterFile.prune=true"), ["/run/quire/file/cluster.yaml", "--prune"]);
});

test("each listener that is on gets a port of the brokers and the services, without being known to the chart", {
  skip,
}, async () => {
  const flags = [
    "--set=settings.kafka.listen=0.0.0.0:9092,settings.pigeon.listen=[::]:7070,settings.owl.listen=off,settings.owl.nightListen=0.0.0.0:7071,settings.owl.dayListen=off,settings.amqp.managementListen=0.0.0.0:15672,settings.http.listen=0.0.0.0:80,settings.newCluster=true",
  ];
  const objects = parseAllDocuments(await run(template(IMAGE, ...flags))).map((document) => document.toJS());
  const ports: { name: string; port?: number; containerPort?: number }[][] = [
    ...objects.filter((object) => object?.kind === "Service").map(({ spec }) => spec.ports),
    objects.find((object) => object?.kind === "StatefulSet").spec.template.spec.containers[0].ports,
  ];
  const added = ports.map((list) =>
    list
      .map(({ name, port, containerPort }) => `${name} ${port ?? containerPort}`)
      .filter((port) => !/ 9[678]01$/.test(port)),
  );
  assert.deepEqual(added, Array(3).fill(["amqp-management 15672", "kafka 9092", "night 7071", "pigeon 7070"]));
});

test("each broker gets a service and an address of its own for Kafka's clients outside", { skip }, async () => {
  const objects = parseAllDocuments(await run(template(IMAGE, ...EXTERNAL))).map((document) => document.toJS());
  const services = objects.filter(
    (object) => object?.metadata.labels["app.kubernetes.io/component"] === "kafka-external",
  );
  assert.deepEqual(
    services.map(({ spec }) => [spec.type, spec.selector["apps.kubernetes.io/pod-index"], spec.ports]),
    ["1", "2", "3"].map((id) => ["LoadBalancer", id, [{ name: "external", port: 9094, targetPort: "external" }]]),
  );
  const { env } = objects.find((object) => object?.kind === "StatefulSet").spec.template.spec.containers[0];
  assert.equal(
    env.find(({ name }: { name: string }) => name === "QUIRE_KAFKA_EXTERNAL_ADVERTISE").value,
    "kafka-$(QUIRE_NODE_ID).example.com:9094",
  );
});

test("further settings add to those of the chart, and cannot turn logins off", { skip }, async () => {
  const { data } = await rendered(
    "ConfigMap",
    "--set=settings.auth.mode=off,settings.auth.administrators={ada},settings.http.hosts={quire.example}",
  );
  const { auth, http, security } = parse(data["quire.yaml"]);
  assert.deepEqual(
    [auth, security, http.hosts.at(-1)],
    [{ mode: "required", administrators: ["admin", "ada"] }, { required: true }, "quire.example"],
  );
});

test("the brokers of the chart and of the Compose file have the temporary folder that quire doctor needs", {
  skip,
}, async () => {
  const { containers, volumes } = (await rendered("StatefulSet")).spec.template.spec;
  const mount = containers[0].volumeMounts.find(({ mountPath }: { mountPath: string }) => mountPath === "/tmp");
  assert.deepEqual(volumes.find(({ name }: { name: string }) => name === mount?.name)?.emptyDir, {});
  assert.deepEqual(parse(readFileSync("deploy/compose/compose.yaml", "utf8"))["x-broker"].tmpfs, ["/tmp"]);
});

test("the brokers get the keys of a store, or a token for its role, only on request", { skip }, async () => {
  const podWith = async (value: string) => (await rendered("StatefulSet", `--set=${value}`)).spec.template.spec;
  assert.doesNotMatch(JSON.stringify(await podWith("tiering=null")), /AWS_|serviceAccountToken/);
  assert.deepEqual((await podWith("tiering.keysSecret=keys")).containers[0].env.at(-1).valueFrom.secretKeyRef, {
    name: "keys",
    key: "AWS_SECRET_ACCESS_KEY",
  });
  const { containers, volumes } = await podWith("tiering.roleArn=role");
  const [{ env, volumeMounts }] = containers;
  const { path, audience } = volumes.at(-1).projected.sources[0].serviceAccountToken;
  assert.deepEqual(
    [env.at(-1), audience],
    [{ name: "AWS_WEB_IDENTITY_TOKEN_FILE", value: `${volumeMounts.at(-1).mountPath}/${path}` }, "sts.amazonaws.com"],
  );
});

test("scaling leaves the template of the pods as it is, also with cert-manager", { skip }, async () => {
  const [three, six] = await Promise.all(
    [3, 6].map((count) => rendered("StatefulSet", `--set=tls.source=cert-manager,replicas=${count}`)),
  );
  assert.deepEqual(three.spec.template, six.spec.template);
});

test("the rule for the Prometheus Operator has the alerts unchanged", { skip }, async () => {
  assert.deepEqual(
    (await rendered("PrometheusRule", ...(VARIANTS["full"] ?? []))).spec,
    parse(readFileSync("deploy/alerts.yml", "utf8")),
  );
});

test("a pod's node is its machine only on request, however the chart is rendered", { skip }, async () => {
  const nodeVariables = async (...flags: string[]) =>
    (await rendered("StatefulSet", ...flags)).spec.template.spec.containers[0].env
      .filter((variable: object) => JSON.stringify(variable).includes("spec.nodeName"))
      .map(({ name }: { name: string }) => name);
  for (const how of [[], ["--is-upgrade"]]) {
    assert.deepEqual(await nodeVariables(...how), []);
    assert.deepEqual(await nodeVariables(...how, "--set=antiAffinity=preferred"), ["SHARED_NODE"]);
    assert.deepEqual(await nodeVariables(...how, "--set=antiAffinity=preferred,nodeIsMachine=true"), ["QUIRE_MACHINE"]);
  }
});

test("a pod with several brokers shares its ports, and is probed and scraped as a whole", { skip }, async () => {
  const flags = "--set=settings.processes=4,settings.shareQuotas=false,metrics.serviceMonitor=true,metrics.open=true";
  const { sharePorts, shareQuotas } = parse((await rendered("ConfigMap", flags)).data["quire.yaml"]);
  const { readinessProbe } = (await rendered("StatefulSet", flags)).spec.template.spec.containers[0];
  const [{ path, honorLabels }] = (await rendered("ServiceMonitor", flags)).spec.endpoints;
  assert.deepEqual(
    [sharePorts, shareQuotas, readinessProbe.httpGet.path, path, honorLabels],
    [true, false, "/machine/completez", "/machine/metrics", true],
  );
});
