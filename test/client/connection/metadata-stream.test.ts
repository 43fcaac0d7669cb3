import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import { MetadataStream } from "../../../src/client/connection/metadata-stream.ts";
import type { WatchMetadataRequest } from "../../../src/wire/generated/messages.ts";
import type { Channel } from "../../../src/wire/transport.ts";

test("requests that change faster than the broker responds do not keep out its responses", () => {
  const calls: { readonly topics: readonly string[]; readonly answers: EventEmitter; isCancelled: boolean }[] = [];
  const client = {
    makeServerStreamRequest: (...[, , , { topics }]: [string, unknown, unknown, WatchMetadataRequest]) => {
      const call = { topics, answers: new EventEmitter(), isCancelled: false };
      calls.push(call);
      return Object.assign(call.answers, { cancel: () => (call.isCancelled = true) });
    },
  } as unknown as Channel;
  const topics: string[] = [];
  let responses = 0;
  const stream = new MetadataStream({
    address: "far:1",
    client,
    clock: systemClock,
    silenceMs: 60_000,
    request: () => ({ topics: [...topics], namedOnly: true }),
    onResponse: () => (responses += 1),
    onEnd: () => {},
  });
  for (const topic of ["a", "b"]) {
    topics.push(topic);
    stream.changeRequest();
  }
  assert.deepEqual([calls.length, calls[0]?.isCancelled], [1, false]);
  calls[0]?.answers.emit("data", { change: "heartbeat", heartbeat: {} });
  assert.deepEqual([responses, calls.length, calls[1]?.topics], [1, 2, ["a", "b"]]);
  stream.stop(new QuireError("CANCELLED", "the test is over"));
});
