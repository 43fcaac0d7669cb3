/**
 * Runs the services of the Compose file as Compose itself resolves them. The program `prometheus` of this machine
 * stands in for its image.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, test } from "node:test";
import { connect } from "quiremq";
import { parse } from "yaml";
import { Container, createDisk, createVolume, type Mount } from "./container.ts";
import { startLedger } from "./ledger.ts";
import { type Host, Network } from "./network.ts";
import { prepared } from "./prepared.ts";
import { eventually, lacks, pathOf, run } from "./tools.ts";

interface Service {
  readonly command: readonly string[] | null;
  readonly environment?: Readonly<Record<string, string>>;
  readonly ports: readonly { host_ip: string; target: number; published: string }[];
  readonly volumes: readonly { type: "volume" | "bind"; source: string; target: string }[];
}

const BROKERS = ["broker-1", "broker-2", "broker-3"];
const { folder, image } = prepared();
const network = await Network.create(folder);
const { services } = JSON.parse(
  await run(["docker-compose", "--file=deploy/compose/compose.yaml", "config", "--format=json"]),
) as {
  services: Record<string, Service>;
};
const serviceOf = (name: string): Service => services[name] ?? assert.fail(`there is no service ${name}`);
const running = new Map<string, { readonly host: Host; readonly container: Container }>();
const volumes = new Map<string, Mount>();

async function up(
  name: string,
  options: { command?: readonly string[]; mounts: readonly Mount[] },
): Promise<Container> {
  const host = await network.addHost();
  const container = new Container({
    image,
    network,
    host,
    env: serviceOf(name).environment ?? {},
    logFile: join(folder, `${name}.log`),
    ...options,
  });
  running.set(name, { host, container });
  network.setNames([...running].map(([each, { host }]) => [each, host.address]));
  return container;
}

async function upBroker(name: string): Promise<void> {
  const { source, target } = serviceOf(name).volumes[0] ?? assert.fail(`${name} has no volume`);
  const volume = volumes.get(source) ?? (await createVolume(join(folder, source), image, target));
  volumes.set(source, volume);
  const container = await up(name, { mounts: [volume] });
  // The health check starts a program, which would slow down the start of the broker.
  await eventually(`${name} serves`, () => container.output.includes('"serving"'));
  await eventually(`${name} is healthy`, async () => (await container.exec(image.healthCheck)).code === 0);
}

before(() => Promise.all(BROKERS.map(upBroker)));
after(() => Promise.all([...running.values()].map(({ container }) => container.stop())));

test("the brokers form a cluster; each publishes its console and the port that it advertises, and every port is on loopback only", async () => {
  const status = await running.get("broker-2")?.container.exec(["quire", "cluster", "status", "--wait", "--json"]);
  assert.deepEqual(
    (JSON.parse(status?.stdout ?? "") as { brokers: { address: string }[] }).brokers.map(({ address }) => address),
    BROKERS.map(
      (name) =>
        `${name}:${serviceOf(name).ports.find(({ target, published }) => String(target) === published)?.published}`,
    ),
  );
  for (const name of BROKERS)
    assert.equal((await fetch(`http://${name}:${serviceOf(name).ports[1]?.target}/api/cluster`)).status, 200);
  assert.deepEqual(
    new Set(Object.values(services).flatMap(({ ports }) => ports.map((port) => port.host_ip))),
    new Set(["127.0.0.1"]),
  );
});

test("a broker that is made again with another address returns, and a producer notices nothing", async (context) => {
  const quire = await connect({ brokers: ["broker-1:9701"] });
  context.after(() => quire.close());
  const checkLedger = await startLedger(quire, "ledger");
  assert.equal(await running.get("broker-1")?.container.stop(), 0);
  await running.get("broker-1")?.host.remove();
  await upBroker("broker-1");
  await eventually("all replicas are complete", async () => (await quire.cluster()).incompleteReplicas === 0);
  await checkLedger();
});

test("Prometheus watches the three brokers and has the alerts, at the address where Grafana looks for it", {
  skip: lacks("prometheus"),
}, async () => {
  const { command, volumes: own } = serviceOf("prometheus");
  const disk = await createDisk(join(folder, "prometheus"));
  await run(["chown", image.user, disk]);
  const mounts = own.map(({ type, source, target }) => ({
    source: type === "bind" ? source : disk,
    target,
    isReadOnly: type === "bind",
  }));
  const program = { source: pathOf("prometheus") ?? "", target: "/opt/prometheus", isReadOnly: true };
  await up("prometheus", { command: [program.target, ...(command ?? [])], mounts: [...mounts, program] });
  const { url } = grafanaFile("/etc/grafana/provisioning/datasources").datasources[0];
  const ask = async (path: string): Promise<string> => await (await fetch(`${url}/api/v1/${path}`)).text();
  await eventually("Prometheus has the metrics of all brokers", async () =>
    (await ask("query?query=count(quire_brokers{job='quire'})")).includes('"3"]'),
  );
  assert.match(await ask("rules"), /QuireBrokerDown/);
});

test("the brokers end by themselves, although they have tried to connect to an address that has vanished", async () => {
  assert.deepEqual(await Promise.all(BROKERS.map((name) => running.get(name)?.container.stop())), [0, 0, 0]);
});

test("Grafana's provisioning leads to the dashboard", () => {
  const { path } = grafanaFile("/etc/grafana/provisioning/dashboards").providers[0].options;
  assert.match(grafanaFile(path).title, /Quire/);
  const { environment, volumes: own } = serviceOf("grafana");
  assert.ok(own.some(({ target }) => target === environment?.["GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH"]));
});

/** Reads the file that Grafana finds in a folder of its container. */
function grafanaFile(path: string) {
  const mount =
    serviceOf("grafana").volumes.find(({ target }) => dirname(target) === path) ??
    assert.fail(`nothing is mounted in ${path}`);
  return parse(readFileSync(mount.source, "utf8"));
}
