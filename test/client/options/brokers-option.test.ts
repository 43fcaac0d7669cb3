import assert from "node:assert/strict";
import { test } from "node:test";
import { resolveOptions } from "../../../src/client/options/connect-options.ts";

test("hosts, lists in one string, IPv6 and URLs become host:port", () => {
  for (const [brokers, expected] of [
    ["localhost", "localhost:9701"],
    [" a:1, b;c:3 b:9701,", "a:1 b:9701 c:3"],
    [["a,b", "10.0.0.1"], "a:9701 b:9701 10.0.0.1:9701"],
    ["::1,[fd00::2],[::1]:9702,fd00::1234", "[::1]:9701 [fd00::2]:9701 [::1]:9702 [fd00::1234]:9701"],
    ["quire://a,HTTP://b:2/,grpc://[::1]:3,https://c", "a:9701 b:2 [::1]:3 c:443"],
  ] as const) {
    assert.equal(resolveOptions({ brokers: [brokers].flat() }).brokers.join(" "), expected);
  }
});

test("an unclear address is refused with the remedy, and without its secrets", () => {
  for (const [brokers, message] of [
    [" , ", /1 to 100/],
    ["9701", /has no host/],
    ["::1:9701", /such as \[::1\]:9701/],
    ["amqp://a:5672", /another protocol/],
    ["grpc://a/orders", /without a path/],
    ["quire://ada:secret,x@a", /^(?!.*secret).*without credentials/],
    ["quire://a?token=secret", /^(?!.*secret)/],
  ] as const) {
    assert.throws(() => resolveOptions({ brokers: [brokers].flat() }), { reason: "INVALID_SETTING", message });
  }
});

test("a URL that asks for TLS never leads to a connection without it", () => {
  assert.ok(resolveOptions({ brokers: ["a,grpcs://b"] }).tls);
  assert.ok(!resolveOptions({ brokers: ["grpc://b"] }).tls);
  assert.throws(() => resolveOptions({ brokers: ["https://b"], tls: false }), /asks for TLS/);
});
