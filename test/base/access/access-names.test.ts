import assert from "node:assert/strict";
import { test } from "node:test";
import { principalField, rolesField } from "../../../src/api/security/access-fields.ts";
import { isDeviceName, isStoredName, ownNameOf } from "../../../src/base/access/access-names.ts";
import { joinBasic, splitBasic } from "../../../src/base/access/basic-credentials.ts";
import { BROKER_OWNER, transactionalOwner, WRITER_OWNER } from "../../../src/base/access/producer-owner.ts";
import { shownUser } from "../../../src/base/load/load-source.ts";
import { BROKERS } from "../../../src/base/scheduler/scheduler.ts";

const USUAL = ["Ada Lovelace", "00:1A:2B:3C:4D:5E", "ada+test@example.com", "CN=a,O=b", "Jürgen", "hub/7", "devices:1"];

test("users can have the usual names", () => {
  for (const name of USUAL) {
    assert.ok(isStoredName(name), name);
    assert.equal(ownNameOf(name), name);
  }
});

test("no stored user can pass for a name that has another meaning", () => {
  const prefixed = ["oidc:a", "device:f:a", "device:f", "role:a", "user:a", "Role:a"];
  const internal = [BROKERS, shownUser(""), BROKER_OWNER, WRITER_OWNER, transactionalOwner("a")];
  const unclear = ["", "*", "a*", "%c", "a%3Ab", " a", "a ", "a\n", "a\0b", "a\u202eb", "\ud800", "é".repeat(65)];
  for (const name of [...prefixed, ...internal, ...unclear]) assert.equal(isStoredName(name), false, name);
});

test("roles and fleets keep their plain names", () => {
  assert.throws(() => rolesField(["Ops"], "roles"), { reason: "INVALID_NAME" });
  assert.throws(() => principalField("role:Ops", "principal"), { reason: "INVALID_FIELD" });
  assert.equal(isDeviceName("device:Fleet:a"), false);
});

test("Basic credentials keep the colons of names and passwords apart", () => {
  for (const user of USUAL) {
    const credentials = { user, password: "a:b%3A" };
    assert.deepEqual(splitBasic(joinBasic(credentials)), credentials);
  }
  assert.equal(splitBasic("ada"), undefined);
});
