import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { SharedFolder } from "../../../src/core/object-store/shared-folder.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { until } from "../../support/until.ts";

const CONTENT = Buffer.from("content");

function setUp(t: TestContext) {
  const root = fs.mkdtempSync(join(os.tmpdir(), "quire-shared-"));
  t.after(() => fs.rmSync(root, { recursive: true }));
  const clock = new FakeClock(Date.now());
  const open = (holds = false) =>
    new SharedFolder(root, {
      landmark: "topics",
      holdsObjects: () => holds,
      stopped: new AbortController().signal,
      clock,
    });
  return { root, clock, open, store: open() };
}

test("a bare mount point is unavailable and stays empty, also after a restart", async (t) => {
  const { root, open, store } = setUp(t);
  assert.equal(await store.get("topics/a"), undefined);
  await store.put("topics/a", CONTENT);
  assert.equal(await store.get("topics/b"), undefined);
  for (const name of fs.readdirSync(root)) fs.rmSync(join(root, name), { recursive: true });
  for (const bare of [store, open(true)])
    for (const call of [
      () => bare.get("topics/a"),
      () => bare.put("topics/b", CONTENT),
      () => bare.list("topics"),
      () => bare.delete("topics/a"),
    ])
      await assert.rejects(call, { reason: "STORE_UNAVAILABLE", message: /mount the folder of tiering.store/ });
  assert.deepEqual(fs.readdirSync(root), []);
});

test("the file of a crashed writer is deleted once it is too old to be in use", async (t) => {
  const { root, clock, store } = setUp(t);
  fs.mkdirSync(join(root, "partial"));
  fs.writeFileSync(join(root, "partial", "a.1.partial"), "");
  for (const left of [["a.1.partial"], []]) {
    await store.put("topics/a", CONTENT);
    assert.deepEqual(fs.readdirSync(join(root, "partial")), left);
    clock.advance(2 * 3_600_000);
  }
});

test("reads from a file system that hangs take one thread, fail in time, and work again afterwards", async (t) => {
  const { clock, store } = setUp(t);
  const { promise: hanging, resolve: resume } = Promise.withResolvers<Buffer>();
  const { mock } = t.mock.method(fs.promises, "readFile", () => hanging);
  const reads = [1, 2, 3].map(() =>
    assert.rejects(store.get("topics/a"), { reason: "STORE_UNAVAILABLE", message: /no answer within 10 s/ }),
  );
  await until(() => mock.callCount() > 0, "a read has begun");
  clock.advance(10_000);
  await Promise.all(reads);
  await assert.rejects(store.get("topics/a"), { message: /an earlier call has not ended/ });
  resume(CONTENT);
  await new Promise(setImmediate);
  assert.deepEqual([mock.callCount(), await store.get("topics/a")], [1, CONTENT]);
});
