import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "../../src/client/index.ts";
import { protocolClasses } from "../../src/installed/client.ts";
import { startFakeCluster } from "../support/fake-broker.ts";

test("the methods of protocols are on the prototype, like the other methods of a client", async (context) => {
  const { cluster, stop } = await startFakeCluster(1);
  context.after(stop);
  await using quire = await connect({ brokers: cluster.addresses });
  const descriptorOf = (name: string) => Object.getOwnPropertyDescriptor(Object.getPrototypeOf(quire), name);
  for (const [name, Class] of Object.entries<{ readonly name: string }>(protocolClasses)) {
    const { value: method, ...flags } = descriptorOf(name) ?? {};
    assert.deepEqual({ ...flags, value: undefined }, { ...descriptorOf("groups"), value: undefined });
    assert.equal(method.name, name);
    assert.equal(method.call(quire).constructor.name, Class.name);
  }
});
