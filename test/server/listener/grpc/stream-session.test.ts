import assert from "node:assert/strict";
import { Writable } from "node:stream";
import { test } from "node:test";
import { Metadata } from "@grpc/grpc-js";
import { silentLogger } from "../../../../src/base/ports.ts";
import { ActiveCall } from "../../../../src/server/listener/grpc/active-call.ts";
import { enforceQuotas } from "../../../../src/server/listener/grpc/enforce-quotas.ts";
import { ServerStream } from "../../../../src/server/listener/grpc/server-stream.ts";
import { createQuotas } from "../../../support/quotas.ts";

test("the session of a server stream obeys a quota that is set later, and the next message announces the delay", async () => {
  const { quotas, clock, set } = createQuotas();
  const written: object[] = [];
  const write = (message: object, _encoding: unknown, done: () => void): void => {
    written.push(message);
    done();
  };
  const received = {
    getPath: () => "/toy/Follow",
    getPeer: () => "client:1",
    metadata: new Metadata(),
    sendMetadata() {},
  };
  const call = new ActiveCall(received, { isStream: true, request: {}, remainingMs: () => Number.POSITIVE_INFINITY });
  const stream = new ServerStream(Object.assign(new Writable({ objectMode: true, write }), received), call, {
    clock,
    logger: silentLogger,
  });
  await enforceQuotas(quotas, new Map([[call.method, { usage: { request: () => undefined } }]]), () => {})(call);
  stream.serve({ writable() {}, closed() {} }, 1_000);
  let opened = 0;
  const outflow = stream.session.outflow(() => ++opened);
  set("", "*", { bytesOutPerSecond: 100 });
  outflow.sent(1, 299);
  assert.equal(outflow.isOpen(), false);
  clock.advance(2_000);
  assert.equal(opened, 1);
  stream.write({ text: "next" }, 10);
  assert.deepEqual(written, [
    { text: "next", throttle: { quota: "bytes_out_per_second", limit: 100, delayMs: 2_000 } },
  ]);
});
