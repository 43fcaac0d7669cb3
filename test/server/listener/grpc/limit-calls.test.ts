import assert from "node:assert/strict";
import { test } from "node:test";
import { Metadata } from "@grpc/grpc-js";
import { ActiveCall } from "../../../../src/server/listener/grpc/active-call.ts";
import { limitCalls } from "../../../../src/server/listener/grpc/limit-calls.ts";

test("a connection with many calls leaves a tenth of the limit to the others", () => {
  const step = limitCalls({ unaryCallsMax: 100, streamsMax: 1 }, new Map());
  const begin = (address: string): ActiveCall => {
    const arriving = { getPath: () => "", sendMetadata() {}, getPeer: () => address, metadata: new Metadata() };
    const call = new ActiveCall(arriving, { isStream: false, remainingMs: () => 1_000 });
    void step(call);
    return call;
  };
  const heavy = Array.from({ length: 90 }, () => begin("heavy:1"));
  assert.throws(() => begin("heavy:1"), { reason: "THROTTLED" });
  for (let left = 10; left > 0; left--) begin("light:1");
  assert.throws(() => begin("light:2"), { reason: "THROTTLED" });
  for (const call of heavy) call.end();
  begin("heavy:1");
});
