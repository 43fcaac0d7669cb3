import assert from "node:assert/strict";
import { test } from "node:test";
import { devListeners, servedListeners } from "../../../../src/cli/local/dev-listeners.ts";
import { resolve } from "../../../../src/node/settings.ts";
import { amqpConfig } from "../../../../src/protocols/amqp/model/amqp-settings.ts";
import { exposureOf } from "../../../../src/server/config/exposure.ts";
import { machineBrokers } from "../../../../src/server/config/machine-brokers.ts";
import type { Config } from "../../../../src/server/config/settings.ts";

const configOf = (content: object): Config => resolve({ file: { name: "quire.yaml", content } }).config;

test("the port of the management API must be a port of its own, and counts as open to the network", () => {
  assert.throws(
    () => configOf({ amqp: { managementListen: "0.0.0.0:9701" } }),
    /amqp.managementListen and listen are both port 9701/,
  );
  assert.throws(
    () => configOf({ amqp: { listen: "127.0.0.1:5672", managementListen: "127.0.0.1:5672" } }),
    /are both port 5672/,
  );
  assert.equal(exposureOf(configOf({ amqp: { managementListen: "0.0.0.0:15672" } })).lacksLogins, true);
});

test("the further brokers of a machine serve the management API on the following ports", () => {
  const brokers = machineBrokers(
    configOf({ processes: 2, amqp: { listen: "127.0.0.1:5672", managementListen: "127.0.0.1:15672" } }),
  );
  assert.deepEqual(
    brokers.map(amqpConfig).map((amqp) => `${amqp.listen} ${amqp.managementListen}`),
    ["127.0.0.1:5672 127.0.0.1:15672", "127.0.0.1:5673 127.0.0.1:15673"],
  );
});

test("quire dev serves the management API with AMQP, and only then", () => {
  const environment = { QUIRE_AMQP_MANAGEMENT_LISTEN: "0.0.0.0:1" };
  const dev = (args: Record<string, unknown>) => devListeners(servedListeners(args), environment, args);
  assert.deepEqual(dev({}), { listenerPortBases: {}, flags: ["--amqp-management-listen=off"] });
  assert.deepEqual(dev({ amqp: true }), { listenerPortBases: { amqp: 5672, "amqp-management": 15_672 }, flags: [] });
  assert.deepEqual(dev({ "amqp-port-base": 2000 }).listenerPortBases, { amqp: 2000, "amqp-management": "free" });
  assert.deepEqual(dev({ "amqp-management-port-base": 3000 }).listenerPortBases, {
    amqp: 5672,
    "amqp-management": 3000,
  });
});
