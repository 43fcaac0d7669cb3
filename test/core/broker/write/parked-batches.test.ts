import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { systemClock as clock } from "../../../../src/base/system-ports.ts";
import type { ProduceRequest } from "../../../../src/core/broker/data-plane-port.ts";
import { InflightBytes } from "../../../../src/core/broker/write/inflight-bytes.ts";
import { ParkedBatches } from "../../../../src/core/broker/write/parked-batches.ts";

/** Sends batches of these sizes to a stand-in, which then leads. Returns the outcomes in their order. */
async function outcomesOf(sizes: readonly number[], refusedSize?: number): Promise<string[]> {
  const inflight = new InflightBytes(1_000, clock);
  let changed = (): void => undefined;
  const view = {
    self: 1,
    hasParked: true,
    partition: () => ({ replicaSetId: 1 }),
    standIn: () => ({ nodeId: 1 }),
    seekLeader: () => undefined,
    isServed: () => true,
    watch: (watcher: () => void) => {
      changed = watcher;
      return () => undefined;
    },
  };
  const outcomes: string[] = [];
  const batches = new ParkedBatches(
    { view: view as never, clock, inflight },
    {
      produce({ batch: { body }, hasWaited }, done) {
        if (hasWaited) inflight.takeAgain(body.length);
        else inflight.take(body.length);
        if (body.length === refusedSize) done(new QuireError("NOT_READY", "try again"));
        else outcomes.push(`${body.length} written`);
        return undefined;
      },
    },
  );
  for (const size of sizes) {
    const request = { topic: "t", partition: 0, batch: { body: Buffer.alloc(size) } } as ProduceRequest;
    batches.produce(request, () => outcomes.push(`${size} refused`));
  }
  assert.deepEqual(outcomes, []);
  changed();
  await new Promise(setImmediate);
  return outcomes;
}

test("the batches that waited for an election are written in order, although they exceed the limit together", async () => {
  assert.deepEqual(await outcomesOf([100, 600, 601]), ["100 written", "600 written", "601 written"]);
});

test("no waiting batch overtakes one that its producer will retry", async () => {
  assert.deepEqual(await outcomesOf([1, 2, 3], 2), ["1 written", "2 refused", "3 refused"]);
});
