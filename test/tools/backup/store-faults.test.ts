/** A destination that fails in one way. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { StoreFull } from "../../../src/base/store-failures.ts";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { createBackup } from "../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../src/tools/backup/destination.ts";
import { pruneBackups } from "../../../src/tools/backup/prune-backups.ts";
import { verifyBackups } from "../../../src/tools/backup/verify-backups.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";
import { clusterWithTopic } from "../../testing/support.ts";

const { signal } = new AbortController();

/** Makes four backups with one chunk each. */
async function setUp(context: TestContext) {
  const { quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const store = new MemoryStore();
  const destination = new Destination(store);
  const backUp = () =>
    topic
      .send(1, { partition: 0 })
      .then(() => createBackup(quire, destination, { topics: [], full: false, stateKinds, signal }));
  for (let count = 0; count < 4; count++) await backUp();
  return {
    ...{ store, destination, backUp, ids: await destination.ids() },
    refuse(
      verb: "put" | "get" | "delete",
      matches: (key: string) => boolean,
      error = new QuireError("PERMISSION_DENIED", "refused"),
    ) {
      const original = store[verb].bind(store);
      context.mock.method(store, verb, (key: string, more: never) =>
        matches(key) ? Promise.reject(error) : original(key, more),
      );
    },
    chunks: () => [...store.files.keys()].filter((key) => key.startsWith("chunks/")),
    prune: () => pruneBackups(destination, { count: 1, afterMs: Number.POSITIVE_INFINITY }, { dryRun: false }),
    problems: async () =>
      (await verifyBackups(destination, await destination.ids(), () => {})).map(({ problems }) => problems.length),
  };
}

test("backups succeed in a store that deletes nothing", async (context) => {
  const { refuse, backUp, destination } = await setUp(context);
  refuse("delete", () => true);
  await backUp();
  assert.match(String((await backUp()).warnings), /the backup is complete, but a deletion has failed/);
  assert.equal(await destination.unfinished(), undefined);
});

test("prune frees a store that has no room for its lock", async (context) => {
  const { refuse, chunks, prune, problems } = await setUp(context);
  refuse("put", () => chunks().length > 3, new StoreFull("BACKUP_STORE_FAILED", "full"));
  const { deleted, files } = await prune();
  assert.deepEqual([deleted.length, files, chunks().length, await problems()], [3, 3, 1, [0]]);
});

test("a backup that cannot be deleted stays whole, and prune deletes the others", async (context) => {
  const { refuse, ids, chunks, prune, problems } = await setUp(context);
  refuse("delete", (key) => key === `backups/${ids[0]}.jsonl`);
  await assert.rejects(prune(), /refused/);
  assert.deepEqual([chunks().length, await problems()], [2, [0, 0]]);
});

test("an unreadable file stops neither the next backup nor the check of other files", async (context) => {
  const { refuse, ids, chunks, backUp, problems } = await setUp(context);
  refuse("get", (key) => key === chunks()[0] || key === `backups/${ids[3]}.jsonl`);
  assert.match(String((await backUp()).warnings), /is unreadable, so everything was read again/);
  assert.deepEqual(await problems(), [1, 0, 0, 1, 0]);
});
