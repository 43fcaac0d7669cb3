import assert from "node:assert/strict";
import { test } from "node:test";
import type { OpenFile } from "../../../src/core/storage/files.ts";
import { NoteFile } from "../../../src/core/storage/note-file.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";

test("calls share a sync that has not begun, and never one that has", async () => {
  const syncs: ((error: null) => void)[] = [];
  const file = { sync: (done) => void syncs.push(done) } satisfies Partial<OpenFile>;
  const notes = new NoteFile(file as OpenFile, new FakeClock(), () => []);
  const ended: string[] = [];
  const sync = (name: string): void => void notes.sync().then(() => ended.push(name));
  sync("first");
  await settle();
  sync("second");
  sync("third");
  syncs[0]?.(null);
  await settle();
  assert.deepEqual([ended, syncs.length], [["first"], 2]);
  syncs[1]?.(null);
  await settle();
  assert.deepEqual([ended, syncs.length], [["first", "second", "third"], 2]);
});
