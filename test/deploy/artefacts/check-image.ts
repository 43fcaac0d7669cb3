import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { runQuire } from "../../support/run-quire.ts";
import { Container, type ContainerOptions, createVolume } from "./container.ts";
import { Network } from "./network.ts";
import { prepared } from "./prepared.ts";
import { eventually, run } from "./tools.ts";

const { folder, image } = prepared();
const network = await Network.create(folder);
const data = await createVolume(join(folder, "data"), image, "/var/lib/quire");

const start = async (options: Partial<ContainerOptions> = {}): Promise<Container> =>
  new Container({
    image,
    network,
    host: await network.addHost(),
    mounts: [data],
    logFile: join(folder, "broker.log"),
    ...options,
  });
const untilHealthy = (container: Container): Promise<void> =>
  eventually("the health check passes", async () => (await container.exec(image.healthCheck)).code === 0);

test("the image runs a broker as its first process, not as root, with the thread pool of the unit; SIGTERM stops it cleanly, and its volume keeps the records", async (context) => {
  const first = await start();
  context.after(() => first.stop());
  await untilHealthy(first);
  assert.match((await first.exec(["cat", "/proc/1/status"])).stdout, /^Uid:\t9701\t9701\t[\s\S]*^CapEff:\t0+$/m);
  assert.match(
    (await first.exec(["cat", "/proc/1/cmdline"])).stdout.replaceAll("\0", " "),
    /^node (--\S+ )*\/opt\/quire\/dist\/package\/quire\.js server $/,
  );
  assert.match((await first.exec(["cat", "/proc/1/environ"])).stdout, /UV_THREADPOOL_SIZE=16/);
  const sent = await first.exec(
    ["sh", "-c", "quire topic create orders --replicas 1 && quire produce orders --compression lz4"],
    "kept\n",
  );
  assert.equal(sent.code, 0, sent.output);
  assert.equal(await first.stop(), 0);
  assert.match(first.output, /"stopped"/);

  const second = await start();
  context.after(() => second.stop());
  await untilHealthy(second);
  assert.equal((await second.exec(["quire", "consume", "orders", "--from", "earliest", "--to-end"])).stdout, "kept\n");
});

test("a broker's folder of `quire init` works as /etc/quire; while the other founders are missing, the health check fails and says why", async (context) => {
  assert.equal((await runQuire(["init", "a.example", "b.example", "c.example"], { folder })).code, 0);
  const settings = join(folder, "quire-cluster/broker-1");
  await run(["chown", "-R", image.user, settings]);
  const volumes = await Promise.all(
    ["lib", "log"].map((name) => createVolume(join(folder, name), image, `/var/${name}/quire`)),
  );
  const founder = await start({ mounts: [...volumes, { source: settings, target: "/etc/quire", isReadOnly: true }] });
  context.after(() => founder.stop());
  await eventually("the broker waits for the others", () =>
    founder.output.includes("waiting to become part of a cluster"),
  );
  const { code, output } = await founder.exec(image.healthCheck);
  assert.deepEqual([code, /waits for the other founders/.test(output)], [1, true], output);
  assert.equal(await founder.stop(), 0);
});

test("a misspelt variable ends the container, with a suggestion", async () => {
  const container = await start({ env: { QUIRE_NODEID: "2" } });
  assert.equal(await container.exited, 2);
  assert.match(container.output, /did you mean QUIRE_NODE_ID/);
});
