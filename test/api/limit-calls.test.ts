import assert from "node:assert/strict";
import { test } from "node:test";
import type { Stream } from "../support/stubs.ts";
import { startEdge } from "./edge-fixture.ts";

const endings: Readonly<Record<string, (stream: Stream) => void>> = {
  "the client cancels it": ({ call }) => call.cancel(),
  "the client half-closes it": ({ call }) => call.end(),
  "a message is invalid": (stream) => stream.send({}),
};

for (const method of ["ProduceService.Produce", "FetchService.Subscribe", "GroupService.Join"]) {
  test(`a ${method} stream makes room for another, however it ends`, async (context) => {
    const { stubs } = await startEdge(context, { limits: { streamsMax: 1 } });
    for (const [reason, end] of Object.entries(endings)) {
      const stream = stubs.open(method);
      end(stream);
      await stream.until(() => stream.ended !== undefined);
      const next = stubs.open(method);
      next.call.end();
      await next.until(() => next.ended !== undefined);
      assert.equal(next.ended, "ok", reason);
    }
    const malformed = stubs.openRaw(`/quire.v1.${method.replace(".", "/")}`);
    malformed.send(Buffer.from([0xff]));
    await malformed.endsWith("INVALID_FIELD");
    const next = stubs.open(method);
    next.call.end();
    await next.endsWith("ok");
  });
}
