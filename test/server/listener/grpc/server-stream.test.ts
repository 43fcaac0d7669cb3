import assert from "node:assert/strict";
import { Duplex } from "node:stream";
import { test } from "node:test";
import { Metadata } from "@grpc/grpc-js";
import { QuireError } from "../../../../src/base/errors.ts";
import { silentLogger } from "../../../../src/base/ports.ts";
import { ActiveCall } from "../../../../src/server/listener/grpc/active-call.ts";
import { BidiStream } from "../../../../src/server/listener/grpc/server-stream.ts";
import { FakeClock, settle } from "../../../support/fake-clock.ts";

/** A stream on a busy broker that has read two messages: one waits in the lane, and one was read ahead. */
async function withWaitingMessages() {
  const duplex = new Duplex({ objectMode: true, read() {}, write: (_message, _encoding, done) => done() });
  const call = Object.assign(duplex, { metadata: new Metadata(), getPath: () => "/Work", getPeer: () => "client" });
  const active = new ActiveCall(call as never, { isStream: true, remainingMs: () => Number.POSITIVE_INFINITY });
  const steps: (() => void)[] = [];
  active.context = { ...active.context, lane: { run: (step: () => void) => steps.push(step) } as never };
  const stream = new BidiStream<string, string>(call as never, active, {
    clock: new FakeClock(),
    logger: silentLogger,
  });
  const seen: string[] = [];
  stream.serve(
    { receive: (message) => seen.push(message), closed: () => seen.push("closed"), halfClosed() {}, writable() {} },
    1,
  );
  call.push("first");
  call.push("second");
  await settle();
  assert.equal(seen.length, 0);
  const runLane = async (): Promise<void> => {
    for (let step = steps.shift(); step !== undefined; step = steps.shift()) {
      step();
      await settle();
    }
  };
  return { call, stream, seen, runLane };
}

test("a cancelled stream handles the messages that waited for their lane, once and in order", async () => {
  const { call, seen, runLane } = await withWaitingMessages();
  call.emit("cancelled");
  call.destroy();
  await runLane();
  assert.deepEqual(seen, ["first", "second", "closed"]);
});

test("a stream that the broker has ended handles no waiting message", async () => {
  const { call, stream, seen, runLane } = await withWaitingMessages();
  stream.fail(new QuireError("SHUTTING_DOWN", "the broker stops"));
  call.emit("cancelled");
  await runLane();
  assert.deepEqual(seen, ["closed"]);
});
