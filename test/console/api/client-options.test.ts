import assert from "node:assert/strict";
import { test } from "node:test";
import { clientOptions } from "../../../src/console/api/client-options.ts";
import { NO_SECURITY } from "../../../src/console/console-security.ts";

const login = { credentials: { token: "quire_a" }, address: "192.0.2.7" };

test("the console uses TLS when all brokers have it, and earlier only for secrets that need it", () => {
  const tlsOf = (mode: "allow" | "prefer" | "require", allowPlaintext = false) =>
    [undefined, login].map(
      (who) => clientOptions([], { ...NO_SECURITY, allowPlaintext, brokerTls: { mode, caFile: "ca.crt" } }, who).tls,
    );
  const tls = { caFile: "ca.crt" };
  assert.equal(clientOptions([], NO_SECURITY, login).tls, undefined);
  assert.deepEqual(tlsOf("allow", true), [undefined, undefined]);
  assert.deepEqual(tlsOf("allow"), [undefined, tls]);
  assert.deepEqual(tlsOf("prefer", true), [tls, tls]);
  assert.deepEqual(tlsOf("require"), [tls, tls]);
});
