/**
 * What follows from a new row of the table of listeners. `../listeners.test.ts` runs this file in a process of its own.
 */
import "./add-row.ts";
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { parse } from "yaml";
import yargs from "yargs";
import { devCommand } from "../../../../src/cli/commands/dev.ts";
import { initCommand } from "../../../../src/cli/commands/init.ts";
import { planCluster } from "../../../../src/cli/init/cluster-plan.ts";
import { settingsText } from "../../../../src/cli/init/file-texts.ts";
import { devListeners } from "../../../../src/cli/local/dev-listeners.ts";
import { chosenListeners } from "../../../../src/cli/options/listener-options.ts";
import { listenerAdvice, servedProtocols } from "../../../../src/cli/status/listener-status.ts";
import { advertisedBy, resolveAddresses } from "../../../../src/node/addresses.ts";
import { resolve, settingNames } from "../../../../src/node/settings.ts";
import { exposureOf } from "../../../../src/server/config/exposure.ts";
import { machineBrokers } from "../../../../src/server/config/machine-brokers.ts";
import type { Config } from "../../../../src/server/config/settings.ts";
import { brokerConfigs } from "../../../../src/testing/broker-configs.ts";
import { checkOwnAddresses } from "../../../../src/tools/doctor/check-network.ts";

const configOf = (content: object): Config => resolve({ file: { name: "quire.yaml", content } }).config;
const advertisedIn = async (config: Config) =>
  advertisedBy((await resolveAddresses(config, async (_setting, address) => address)).listeners);

test("the listener is off, and has two settings with flags and variables, after those of the row before it", async () => {
  assert.deepEqual(await advertisedIn(configOf({})), {});
  const { config } = resolve({
    flags: { "pigeon-listen": "0.0.0.0:7070" },
    environment: { QUIRE_PIGEON_ADVERTISE: "loft:1" },
  });
  assert.deepEqual(await advertisedIn(config), { pigeon: "loft:1" });
  assert.match(settingNames.join(" "), / (\w+)\.listen( \1\.\w+)+ pigeon\.listen pigeon\.advertise tls\./);
});

test("its address must be free of conflicts, and one that clients can dial", async () => {
  const both = { kafka: { listen: "0.0.0.0:7070" }, pigeon: { listen: "127.0.0.1:7070" } };
  assert.throws(() => configOf(both), {
    message: "pigeon.listen and kafka.listen are both port 7070; set different ports",
  });
  assert.throws(
    () => configOf({ pigeon: { listen: "0.0.0.0:9601" } }),
    /pigeon.listen and http.listen are both port 9601/,
  );
  assert.throws(
    () => configOf({ pigeon: { listen: "0.0.0.0:0", advertise: "0.0.0.0:1" } }),
    /no client can dial; .* broker-1.example:7070/,
  );
  assert.deepEqual(await advertisedIn(configOf({ advertise: "one:9701", pigeon: { listen: "0.0.0.0:7070" } })), {
    pigeon: "one:7070",
  });
});

test("its port counts as open to the network", () => {
  assert.deepEqual(exposureOf(configOf({ pigeon: { listen: "0.0.0.0:7070" } })), {
    addresses: ["0.0.0.0:7070"],
    lacksTls: true,
    lacksLogins: true,
  });
});

test("each broker of a machine gets the next port, which must not be that of another listener", async () => {
  const pigeon = { listen: "127.0.0.1:7070" };
  const advertised = (section: object) =>
    Promise.all(machineBrokers(configOf({ processes: 2, pigeon: section })).map(advertisedIn));
  assert.deepEqual(await advertised(pigeon), [{ pigeon: "127.0.0.1:7070" }, { pigeon: "127.0.0.1:7071" }]);
  assert.deepEqual(await advertised({ ...pigeon, advertise: "loft:1" }), [{ pigeon: "loft:1" }, { pigeon: "loft:2" }]);
  assert.throws(
    () => configOf({ processes: 2, pigeon, kafka: { listen: "127.0.0.1:7071" } }),
    /7072 \(kafka.listen\) and 7070 to 7071 \(pigeon.listen\)/,
  );
  assert.throws(() => advertised({ ...pigeon, advertise: "loft:65535" }), /65535 to 65536 \(pigeon.advertise\)/);
});

test("the doctor finds its port in use before a start, and closed afterwards", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const listen = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const config = configOf({
    listen: "127.0.0.1:0",
    peerListen: "127.0.0.1:0",
    http: { listen: "off" },
    pigeon: { listen },
  });
  const before = await checkOwnAddresses(config, false);
  await once(server.close(), "close");
  assert.match(JSON.stringify(before), /cannot listen at .*\(pigeon.listen\)/);
  assert.match(
    JSON.stringify(await checkOwnAddresses(config, true)),
    /Pigeon's clients cannot reach the broker.*pigeon.listen and pigeon.advertise/,
  );
});

test("quire dev has its options, and turns it on only if asked", async () => {
  const help = await yargs(["dev"]).command(devCommand).wrap(null).getHelp();
  assert.match(
    help,
    /--pigeon +Also serve Pigeon's clients, on ports 7070 to 7072[\s\S]*--pigeon-port-base [\s\S]*dev --pigeon/,
  );
  const environment = { QUIRE_PIGEON_LISTEN: "0.0.0.0:1", QUIRE_PIGEON_ADVERTISE: "loft:1" };
  assert.deepEqual(devListeners(chosenListeners({}), environment), {
    listenerPortBases: {},
    flags: ["--pigeon-listen=off", "--pigeon-advertise="],
  });
  assert.deepEqual(devListeners(chosenListeners({ pigeon: true, "kafka-port-base": 2000 }), environment), {
    listenerPortBases: { kafka: 2000, pigeon: 7070 },
    flags: ["--pigeon-advertise=", "--kafka-auto-create-topics=true"],
  });
});

test("quire init writes its settings, with a port for each broker on localhost", async () => {
  assert.match(
    await yargs(["init"]).command(initCommand).wrap(null).getHelp(),
    /--pigeon +Also serve Pigeon's clients, on port 7070/,
  );
  const advertised = async (hosts: readonly string[]) => {
    const plan = planCluster({ hosts, root: "cluster", portBase: 9701, listeners: chosenListeners({ pigeon: true }) });
    const addresses = await Promise.all(
      plan.brokers.map((broker) => advertisedIn(configOf(parse(settingsText(broker, plan, "admin"))))),
    );
    return addresses.flatMap(Object.values);
  };
  assert.deepEqual(await advertised(["a", "b", "c"]), ["a:7070", "b:7070", "c:7070"]);
  assert.deepEqual(await advertised(["localhost", "localhost", "localhost"]), [
    "localhost:7070",
    "localhost:7071",
    "localhost:7072",
  ]);
});

test("quire cluster status shows it, and asks for its feature level but not for an address on every broker", () => {
  const brokers = [
    { nodeId: 1, listeners: { pigeon: "loft:1" } },
    { nodeId: 2, listeners: { pigeon: "loft:1" } },
    { nodeId: 3 },
  ];
  assert.deepEqual(servedProtocols(brokers), ["pigeon"]);
  assert.deepEqual(listenerAdvice(brokers), []);
});

test("the cluster in memory refuses its address", () => {
  assert.throws(
    () => brokerConfigs(1, { pigeon: { listen: "127.0.0.1:7070" } }),
    /pigeon.listen, which a test cluster cannot use/,
  );
});
