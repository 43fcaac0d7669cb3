import assert from "node:assert/strict";
import { test } from "node:test";
import type { Store } from "../../../src/core/object-store/store.ts";
import { probeStore } from "../../../src/tools/doctor/check-store.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";

test("the doctor names each fault of a store, and deletes its probe", async () => {
  const cases: [Partial<Store>, RegExp][] = [
    [{}, /^ok memory writes, reads, lists and deletes $/],
    [{ keepsDeletedFiles: true }, /warning .* as versions .*lifecycle rule/],
    [{ ignoresRanges: true }, /warning .* header Range/],
    [{ get: async () => Buffer.from("other") }, /^problem .* does not return the bytes/],
    [{ list: async () => [] }, /^problem .* does not list/],
    [
      { list: () => Promise.reject(new Error("cannot list; check the policy")) },
      /^problem cannot list Check the policy\.$/,
    ],
    [{ delete: async () => {} }, /^problem .* just deleted/],
  ];
  for (const [fault, expected] of cases) {
    const store = Object.assign(new MemoryStore(), fault);
    assert.match(
      (await probeStore(store, "probes"))
        .map(({ severity, summary, remedy = "" }) => `${severity} ${summary} ${remedy}`)
        .join("\n"),
      expected,
    );
    assert.equal(store.files.size, fault.delete === undefined ? 0 : 1);
  }
});
