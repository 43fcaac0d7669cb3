import assert from "node:assert/strict";
import { test } from "node:test";
import { resolve } from "../../../src/node/settings.ts";
import { balancersOf } from "../../../src/server/config/ports-of.ts";

const configOf = (proxy: object) => resolve({ file: { name: "quire.yaml", content: { proxy } } }).config;
const addresses = ["10.0.0.0/24"];

test("load balancers are trusted on the chosen ports, and never on the port for brokers", () => {
  const proxied = (proxy: object): string[] =>
    ["grpc", "http", "peer"].filter((name) => balancersOf(configOf(proxy), name));
  assert.deepEqual([{}, { addresses }, { addresses, ports: ["http"] }].map(proxied), [[], ["grpc", "http"], ["http"]]);
});

test("settings for load balancers that cannot work are refused", () => {
  for (const [proxy, message] of [
    [{ addresses: ["balancer.example"] }, /is not an IP address/],
    [{ ports: ["http"] }, /set proxy.addresses/],
    [{ addresses, ports: ["peer"] }, /no port for clients/],
  ] as const)
    assert.throws(() => configOf(proxy), { reason: "INVALID_SETTING", message });
});
