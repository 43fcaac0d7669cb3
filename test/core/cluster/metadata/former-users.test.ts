import assert from "node:assert/strict";
import { test } from "node:test";
import { FormerUsers } from "../../../../src/core/cluster/metadata/former-users.ts";

const userOf = (id: number) => ({ id, name: `u${id}`, roles: [], rules: [] });

test("deleted users are dropped unless a route names them, with few visits of the routes, and alike after a snapshot", () => {
  const authors = [{ user: "u1", userId: 1 }, { user: "u2" }];
  const [kept, restored] = [new FormerUsers(), new FormerUsers()];
  let visits = 0;
  for (let id = 1; id <= 10_000; id++) {
    kept.add(userOf(id), () => {
      visits += 1;
      return authors;
    });
    if (id === 2_500) restored.restore(JSON.parse(JSON.stringify(kept.save())));
    else if (id > 2_500) restored.add(userOf(id), () => authors);
  }
  assert.deepEqual(
    [...authors, { user: "u3" }].map((author) => kept.of(author)?.id),
    [1, 2, undefined],
  );
  assert.equal(kept.of({ user: "u10000" })?.id, 10_000);
  assert.ok((kept.save()?.users.length ?? 0) <= 2_004);
  assert.ok(visits < 10, `${visits}`);
  assert.deepEqual(restored.save(), kept.save());
});

test("the denials that end with a user stay for the routes of an earlier user with that name", () => {
  const rule = { principal: "user:u", operation: "write", resource: "exchange", name: "/:x", deny: false };
  const denial = { ...rule, deny: true };
  const users = new FormerUsers();
  for (const [id, rules] of [[rule], [{ ...rule, name: "/:y" }, denial], [denial]].entries())
    users.add({ id, name: "u", roles: [], rules } as never, () => []);
  assert.deepEqual(users.of({ user: "u", userId: 0 })?.rules, [rule, denial]);
  assert.equal(users.of({ user: "u" })?.id, 2);
});
