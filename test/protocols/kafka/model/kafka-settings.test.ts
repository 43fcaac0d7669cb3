import assert from "node:assert/strict";
import { test } from "node:test";
import { resolveAddresses } from "../../../../src/node/addresses.ts";
import { resolve } from "../../../../src/node/settings.ts";
import { exposureOf } from "../../../../src/server/config/exposure.ts";
import type { Config } from "../../../../src/server/config/settings.ts";

const configOf = (content: object): Config => resolve({ file: { name: "quire.yaml", content } }).config;

test("Kafka's clients get an address that they can dial", async () => {
  const advertised = async (kafka: object) =>
    (await resolveAddresses(configOf({ advertise: "one:9701", kafka }), async (_setting, at) => at)).listeners[0]
      ?.advertise;
  assert.equal(await advertised({}), undefined);
  assert.equal(await advertised({ listen: "10.0.0.1:9092" }), "10.0.0.1:9092");
  assert.equal(await advertised({ listen: "0.0.0.0:9092" }), "one:9092");
  assert.equal(await advertised({ listen: "0.0.0.0:9092", advertise: "proxy:19092" }), "proxy:19092");
  assert.throws(
    () => configOf({ kafka: { listen: "0.0.0.0:9092", advertise: "0.0.0.0:9092" } }),
    /which no client can dial/,
  );
});

test("the port for Kafka's clients must be a port of its own, and counts as open to the network", () => {
  assert.throws(() => configOf({ kafka: { listen: "0.0.0.0:9701" } }), /kafka.listen and listen are both port 9701/);
  assert.equal(exposureOf(configOf({ kafka: { listen: "0.0.0.0:9092" } })).lacksLogins, true);
});
