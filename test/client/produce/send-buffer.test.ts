import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { SendBuffer } from "../../../src/client/produce/send-buffer.ts";

test("waiting sends are admitted in order, as soon as there is room", () => {
  const buffer = new SendBuffer(100, 3);
  const events: string[] = [];
  const send = (name: string): void => {
    const admit = (): void => {
      events.push(name);
      buffer.add(60);
    };
    buffer.wait({ sentMs: 0, admit, refuse: (error) => events.push(`${name} ${error.reason}`) });
  };
  buffer.add(120);
  assert.equal(buffer.hasRoom, false);
  for (const name of ["a", "b", "c"]) send(name);
  send("d");
  assert.deepEqual(events, ["d BUFFER_FULL"]);
  buffer.release(60);
  assert.deepEqual(events, ["d BUFFER_FULL", "a"]);
  assert.equal(buffer.hasRoom, false);
  buffer.expire(1, () => new QuireError("BUFFER_FULL", "too long"));
  assert.deepEqual(events, ["d BUFFER_FULL", "a", "b BUFFER_FULL", "c BUFFER_FULL"]);
  buffer.release(120);
  assert.equal(buffer.hasRoom, true);
  buffer.wait({ sentMs: 0, admit: () => {}, refuse: () => {} });
  assert.equal(buffer.hasRoom, false, "no send overtakes one that waits");
  assert.equal(buffer.bytes, 0);
});
