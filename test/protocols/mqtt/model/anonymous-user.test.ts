import assert from "node:assert/strict";
import { test } from "node:test";
import { resolve } from "../../../../src/node/settings.ts";

test("an anonymous user that cannot work is refused with a remedy", () => {
  const tls = { certFile: "broker.crt", keyFile: "broker.key", caFile: "ca.crt" };
  const [auth, security] = [{ mode: "required" }, { required: true }];
  const claims: readonly (readonly [object, RegExp])[] = [
    [{ mqtt: { anonymousUser: "oidc:ada" } }, /mqtt.anonymousUser is "oidc:ada", which is not the name of a user/],
    [{ mqtt: { anonymousUser: "admin" }, auth: { administrators: "admin" } }, /so no rule would apply/],
    [{ mqtt: { anonymousUser: "guest" }, security, tls, auth }, /admits clients without a login/],
  ];
  for (const [content, message] of claims)
    assert.throws(() => resolve({ file: { name: "quire.yaml", content } }), { reason: "INVALID_SETTING", message });
});
