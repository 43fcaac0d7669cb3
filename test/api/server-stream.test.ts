import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { readOneAhead } from "../../src/wire/read-one-ahead.ts";

test("a paused stream of objects reads one object ahead instead of 16", async () => {
  const readsWhilePaused = async (prepare: (stream: Readable) => void): Promise<number> => {
    let reads = 0;
    const stream = new Readable({
      objectMode: true,
      read() {
        reads += 1;
        // Like a connection, it has the next message a moment later.
        setImmediate(() => this.push({ message: reads }));
      },
    });
    prepare(stream);
    stream.once("data", () => stream.pause());
    for (let turn = 0; turn < 60; turn++) await new Promise((resolve) => setImmediate(resolve));
    stream.destroy();
    return reads;
  };
  assert.ok((await readsWhilePaused(() => {})) > 10, "without the change, it reads 16 ahead");
  assert.ok((await readsWhilePaused(readOneAhead)) <= 3);
});
