import assert from "node:assert/strict";
import { test } from "node:test";
import type { Permission, Permissions } from "../../../../../src/base/access/access.ts";
import type { Authors } from "../../../../../src/base/access/authors.ts";
import { finish } from "../../../../../src/base/scheduler/sliced.ts";
import { allowsInSlices, requireInSlices } from "../../../../../src/protocols/amqp/service/rights/many-permissions.ts";
import { immediateLane } from "../../../../support/immediate-lane.ts";

const needed = Array.from(
  { length: 100 },
  (_, at): Permission => ({ operation: "read", resource: "topic", name: `${at}` }),
);

test("a denial among many permissions is decided by the newest rules, for all of them", async () => {
  const required = async (stale: readonly string[], newest: readonly string[]) => {
    let denied = stale;
    const names: string[] = [];
    const denial = new Error("denied");
    const call = {
      permissions: { allows: ({ name }: Permission) => !denied.includes(name) } as Permissions,
      require: async (some: readonly Permission[]) => {
        denied = newest;
        names.push(...some.map(({ name }) => name).filter((name) => denied.includes(name)));
        if (names.length > 0) throw denial;
      },
    };
    await requireInSlices(call, immediateLane, needed).catch((thrown: unknown) => assert.equal(thrown, denial));
    return names;
  };
  assert.deepEqual(await required([], []), []);
  assert.deepEqual(await required(["99"], []), []);
  assert.deepEqual(await required(["99"], ["0", "64"]), ["0", "64"]);
  assert.deepEqual(await required(["99"], ["99"]), ["99"]);
});

test("many permissions are checked in slices, and one author must have them all", () => {
  // An author lacks the permission that has its name.
  const rights = {
    allows: (authors: Authors, some: readonly Permission[]) =>
      authors?.some((author) => some.every(({ name }) => name !== (author as unknown))) ?? true,
  };
  for (const names of [undefined, [], ["0"], ["32"], ["99"], ["0", "99"], ["0", "other"]]) {
    const authors = names as unknown as Authors;
    assert.equal(finish(allowsInSlices(rights, authors, needed)), rights.allows(authors, needed));
  }
  assert.ok([...allowsInSlices(rights, ["other"] as unknown as Authors, needed)].length > 1);
});
