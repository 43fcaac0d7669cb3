import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { PassThrough } from "node:stream";
import { test } from "node:test";
import { parse } from "yaml";
import { planCluster } from "../../../../src/cli/init/cluster-plan.ts";
import { settingsText } from "../../../../src/cli/init/file-texts.ts";
import { avoidTakenPorts, devListeners, servedListeners } from "../../../../src/cli/local/dev-listeners.ts";
import { chosenListeners } from "../../../../src/cli/options/listener-options.ts";
import { advertisedBy, resolveAddresses } from "../../../../src/node/addresses.ts";
import { resolve } from "../../../../src/node/settings.ts";
import { exposureOf } from "../../../../src/server/config/exposure.ts";
import { machineBrokers } from "../../../../src/server/config/machine-brokers.ts";
import { balancersOf } from "../../../../src/server/config/ports-of.ts";
import type { Config } from "../../../../src/server/config/settings.ts";
import { freePorts } from "../../../../src/tools/local-cluster/free-ports.ts";
import { answers } from "../../../../src/wire/wrong-port/answers.ts";
import { expects, greetingOf } from "../../../../src/wire/wrong-port/recognize.ts";

type Args = Record<string, unknown>;

const configOf = (content: object): Config => resolve({ file: { name: "quire.yaml", content } }).config;
const advertisedIn = async (config: Config) =>
  advertisedBy((await resolveAddresses(config, async (_setting, address) => address)).listeners);

test("the Remoting port is on by itself, and each broker of a machine advertises its own", async () => {
  assert.deepEqual(await advertisedIn(configOf({ rocketmq: { listen: "127.0.0.1:8081" } })), {
    rocketmq: "127.0.0.1:8081",
  });
  const rocketmq = { remotingListen: "127.0.0.1:9876", remotingAdvertise: "mq.example:19876" };
  assert.deepEqual(await Promise.all(machineBrokers(configOf({ processes: 2, rocketmq })).map(advertisedIn)), [
    { remoting: "mq.example:19876" },
    { remoting: "mq.example:19877" },
  ]);
});

test("the checks of addresses, exposure and load balancers cover the Remoting port", () => {
  assert.throws(() => configOf({ rocketmq: { listen: "127.0.0.1:9876", remotingListen: "127.0.0.1:9876" } }), {
    message: "rocketmq.remotingListen and rocketmq.listen are both port 9876; set different ports",
  });
  assert.throws(
    () => configOf({ rocketmq: { remotingListen: "127.0.0.1:9876", remotingAdvertise: "0.0.0.0:9876" } }),
    /rocketmq.remotingAdvertise is 0.0.0.0:9876, which no client can dial/,
  );
  const proxy = { addresses: ["10.0.0.1"], ports: ["remoting"] };
  const config = configOf({ rocketmq: { remotingListen: "0.0.0.0:9876" }, proxy });
  assert.deepEqual(exposureOf(config).addresses, ["0.0.0.0:9876"]);
  assert.deepEqual([balancersOf(config, "remoting"), balancersOf(config, "rocketmq")], [["10.0.0.1"], undefined]);
});

test("quire init opens the Remoting port only if asked for it", () => {
  const written = (args: Args) => {
    const plan = planCluster({ hosts: ["a", "b", "c"], root: "x", portBase: 9701, listeners: chosenListeners(args) });
    return parse(settingsText(plan.brokers[0] ?? assert.fail(), plan, "admin")).rocketmq;
  };
  assert.deepEqual(written({ rocketmq: true }), { listen: "0.0.0.0:8081" });
  assert.deepEqual(written({ "rocketmq-remoting": true }), { remotingListen: "0.0.0.0:9876" });
  assert.deepEqual(written({ rocketmq: true, "rocketmq-remoting-port-base": 2000 }), {
    listen: "0.0.0.0:8081",
    remotingListen: "0.0.0.0:2000",
  });
});

test("quire dev --rocketmq opens both ports, and creates topics for either", () => {
  const dev = (args: Args) => devListeners(servedListeners(args), {}, args);
  const flags = ["--rocketmq-auto-create-topics=true"];
  assert.deepEqual(dev({ rocketmq: true }), {
    listenerPortBases: { rocketmq: 8081, "rocketmq-remoting": 9876 },
    flags,
  });
  assert.deepEqual(dev({ "rocketmq-remoting-port-base": 2000 }), {
    listenerPortBases: { "rocketmq-remoting": 2000 },
    flags,
  });
});

test("quire dev warns and takes free ports in place of taken ones, unless the user has named them", async (t) => {
  const [first = 0, second = 0] = await freePorts(3);
  const avoided = async (args: Args, { portBase = 9701, rocketmq = 8081 } = {}) => {
    const wanted = { rocketmq, "rocketmq-remoting": first };
    const { listenerPortBases, warnings } = await avoidTakenPorts(wanted, { args, portBase, brokers: 3 });
    return [listenerPortBases["rocketmq-remoting"], ...warnings].join(" ");
  };
  assert.equal(await avoided({ rocketmq: true }), `${first}`);
  assert.match(await avoided({ rocketmq: true }, { portBase: first - 100 }), /^free Warning: port \d+ is in use/);
  assert.match(
    await avoided({ "rocketmq-port-base": 2000 }, { rocketmq: 2000 }),
    /^free .*--rocketmq-port-base is given/,
  );
  const server = createServer().listen(second, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  assert.match(
    await avoided({ rocketmq: true }),
    new RegExp(`^free .*${second} is in use.*--rocketmq-remoting-port-base`),
  );
  assert.equal(await avoided({ rocketmq: true, "rocketmq-remoting-port-base": first }), `${first}`);
});

test("a Remoting client on another port gets the explanation as the answer to its request", () => {
  const json = Buffer.from('{"code":105,"extFields":{"topic":"t"},"flag":0,"opaque":7}');
  const binary = Buffer.from([0, 105, 0, 1, 200, 0, 0, 0, 7, ...Array(12).fill(0)]);
  for (const [format, header] of [json, binary].entries()) {
    const frame = Buffer.concat([Buffer.from([0, 0, 0, header.length + 4, format, 0, 0, header.length]), header]);
    assert.equal(greetingOf(frame), "remoting");
    const socket = new PassThrough();
    answers.remoting(socket as never, "use 9876", frame);
    const answer: Buffer = socket.read();
    assert.deepEqual([answer.readUInt32BE(0), answer.readUInt32BE(4)], [answer.length - 4, answer.length - 8]);
    const { opaque, remark, flag } = JSON.parse(answer.toString("utf8", 8));
    assert.deepEqual({ opaque, remark, flag }, { opaque: 7, remark: "use 9876", flag: 1 });
  }
  assert.deepEqual([expects("rocketmq", "remoting"), expects("remoting", "http2")], [false, false]);
});
