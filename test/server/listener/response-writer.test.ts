import assert from "node:assert/strict";
import { Writable } from "node:stream";
import { test } from "node:test";
import { ResponseWriter } from "../../../src/server/listener/response-writer.ts";
import type { ByteSocket } from "../../../src/server/listener/socket-port.ts";
import { settle } from "../../support/fake-clock.ts";

test("a lone response leaves at once, and the responses of one turn leave together and in order", async () => {
  const writes: string[] = [];
  const socket = new Writable({
    writev(chunks, done) {
      writes.push(chunks.map(({ chunk }) => chunk).join(""));
      done();
    },
  });
  const writer = new ResponseWriter(socket as unknown as ByteSocket);

  writer.write([Buffer.from("a")], true);
  assert.deepEqual(writes, ["a"]);

  writer.write([Buffer.from("b")]);
  writer.write([Buffer.from("c")], true);
  await settle();
  assert.deepEqual(writes, ["a", "bc"]);
});
