import assert from "node:assert/strict";
import { test } from "node:test";
import { Security } from "../../../src/client/admin/security.ts";
import type { Calls } from "../../../src/client/connection/calls.ts";
import { resolveOptions } from "../../../src/client/options/connect-options.ts";
import { securityService } from "../../../src/wire/services.ts";

test("the API token that an older broker creates in place of an access key is revoked", async (t) => {
  const call = t.mock.fn(async (_method: unknown, _request: unknown) => ({
    token: { id: "id", accessKey: false },
    secret: "secret",
  }));
  const security = new Security(
    { call } as unknown as Calls,
    resolveOptions({ brokers: ["broker:9701"], allowPlaintext: true }),
  );
  await assert.rejects(security.createToken({ user: "shop", accessKey: true }), {
    reason: "FEATURE_LEVEL_UNSUPPORTED",
  });
  assert.deepEqual(call.mock.calls[1]?.arguments.slice(0, 2), [
    securityService.DeleteToken,
    { user: "shop", id: "id" },
  ]);
});
