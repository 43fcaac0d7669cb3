import assert from "node:assert/strict";
import { test } from "node:test";
import type { SetUser } from "../../../../src/core/cluster/access-info.ts";
import { importedVerifier, readSaltedHash } from "../../../../src/server/security/logins/imported-password.ts";
import { passwordHash } from "../../../support/password-hash.ts";
import { until } from "../../../support/until.ts";
import { connection, LoginFixture, password } from "./login-fixture.ts";

async function afterFirstLogin() {
  const fixture = new LoginFixture();
  const apply = (command: SetUser): void => void fixture.view.access.apply(command, 0);
  const hash = readSaltedHash(passwordHash("old"), "rabbit_password_hashing_sha256") ?? assert.fail();
  apply({
    kind: "set-user",
    user: "app",
    imported: await importedVerifier(hash, { hash: "sha256", iterations: 1, salt: "c2FsdA==" }),
  });
  const login = await fixture.logIn(password("app", "old"));
  await until(() => fixture.proposed.length > 0);
  return {
    fixture,
    apply,
    login,
    replace: () => apply(fixture.proposed[0] as SetUser),
    stored: () => fixture.view.access.user("app")?.password,
  };
}

test("the first login replaces an imported password with SCRAM verifiers, and stays valid", async () => {
  const { fixture, login, replace, stored } = await afterFirstLogin();
  replace();
  assert.deepEqual(Object.keys(stored() ?? {}), ["id", "sha256", "sha512"]);
  assert.equal(login.refusal(), undefined);
  assert.equal((await fixture.logIn(password("app", "old"), connection("10.0.0.2:1"))).key, login.key);
});

test("a late replacement does not bring back an imported password that was removed", async () => {
  const { apply, login, replace, stored } = await afterFirstLogin();
  apply({ kind: "set-user", user: "app", password: null });
  replace();
  assert.deepEqual([stored(), login.refusal()?.reason], [undefined, "CREDENTIALS_REFUSED"]);
});
