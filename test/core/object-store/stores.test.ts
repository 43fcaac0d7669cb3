import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { openStore } from "../../../src/cli/backup/open-store.ts";
import type { Store } from "../../../src/core/object-store/store.ts";
import { S3Server, withoutS3Server } from "../../support/s3-server.ts";
import { MemoryStore } from "./memory-store.ts";

const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-store-"));
after(() => fs.rmSync(folder, { recursive: true }));

async function keepsContract(store: Store): Promise<void> {
  const listed = async (name: string) => (await store.list(name)).map(({ key, bytes }) => [key, bytes]);
  assert.deepEqual([await store.get("a/1"), await listed("a")], [undefined, []]);
  const large = Buffer.alloc(3_000_000, "large");
  for (const [key, content] of [
    ["a/b/2", large],
    ["a/1", Buffer.from("old")],
    ["a/1", Buffer.from("newer")],
    ["ab/3", large],
  ] as const)
    await store.put(key, content);
  assert.deepEqual([await store.get("a/1"), await store.get("a/b/2")], [Buffer.from("newer"), large]);
  assert.deepEqual(await listed("a"), [
    ["a/1", 5],
    ["a/b/2", large.length],
  ]);
  const ranges = [
    [1, 3],
    [3, 9],
    [5, 9],
    [7, 9],
    [2, 2],
  ] as const;
  assert.deepEqual(await Promise.all(ranges.map(async ([from, to]) => String(await store.get("a/1", { from, to })))), [
    "ew",
    "er",
    "",
    "",
    "",
  ]);
  for (const bytes of [1, 5, 9]) {
    assert.equal(String(await store.get("a/1", undefined, Buffer.alloc(bytes))), "newer");
    assert.equal(String(await store.get("a/1", { from: 1, to: 3 }, Buffer.alloc(bytes))), "ew");
  }
  assert.equal(await store.get("a/missing", { from: 0, to: 1 }), undefined);
  for (const _ of [1, 2]) await store.delete("a/1");
  assert.deepEqual(await listed("a"), [["a/b/2", large.length]]);
}

test("the store of the other tests keeps the contract", () => keepsContract(new MemoryStore()));

test("a folder keeps the contract, is private, and refuses keys that lead out of it", async () => {
  const store = await openStore({ destination: path.join(folder, "new") }, {});
  await keepsContract(store);
  assert.deepEqual(
    ["new", "new/a/b", "new/a/b/2"].map((name) => fs.statSync(path.join(folder, name)).mode & 0o777),
    [0o700, 0o700, 0o600],
  );
  const into = Buffer.alloc(3_000_000);
  for (const range of [undefined, { from: 1, to: 3 }])
    assert.equal((await store.get("a/b/2", range, into))?.buffer, into.buffer);
  await assert.rejects(store.get("a/../../outside"), { reason: "BACKUP_DAMAGED" });
  await assert.rejects(store.put("a/b/2/below-a-file", Buffer.alloc(1)), {
    reason: "BACKUP_STORE_FAILED",
    message: /cannot write .*below-a-file/,
  });
});

test("a bucket keeps the contract, and its refusals name the remedy", { skip: withoutS3Server }, async () => {
  await using server = await S3Server.start();
  const open = (destination: string, changes = {}) => openStore({ destination }, { ...server.environment, ...changes });
  await keepsContract(await open("s3://backups/some/path/"));
  assert.deepEqual(
    (await (await open("s3://backups")).list("some")).map(({ key }) => key),
    ["some/path/a/b/2", "some/path/ab/3"],
  );
  const missing = await open("s3://missing");
  for (const call of [() => missing.list("a"), () => missing.put("a", Buffer.alloc(1))])
    await assert.rejects(call, { message: /has no bucket missing; create it/ });
  await assert.rejects((await open("s3://backups", { AWS_SECRET_ACCESS_KEY: "wrong" })).list("a"), {
    reason: "PERMISSION_DENIED",
    message: /SignatureDoesNotMatch/,
  });
});

test("a bucket has no default endpoint and no default keys", async () => {
  const destination = "s3://backups";
  await assert.rejects(openStore({ destination }, { AWS_ACCESS_KEY_ID: "a", AWS_SECRET_ACCESS_KEY: "b" }), {
    message: /set --s3-endpoint/,
  });
  await assert.rejects(openStore({ destination, "s3-endpoint": "http://127.0.0.1:1" }, {}), {
    message: /set AWS_ACCESS_KEY_ID/,
  });
  for (const wrong of ["", "gs://backups", "s3://backups/../up"])
    await assert.rejects(openStore({ destination: wrong }, {}), { message: /is no destination/ });
});
