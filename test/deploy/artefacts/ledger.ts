import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Quire } from "../../../src/client/index.ts";
import { eventually } from "./tools.ts";

const PARTITIONS = 6;

/**
 * Sends numbers all the time. The result stops that, and checks that no send has failed and that the topic has each
 * number once.
 */
export async function startLedger(quire: Quire, name: string): Promise<() => Promise<void>> {
  const topic = quire.topic<number>(name);
  await topic.create({ partitions: PARTITIONS, replicas: 3 });
  const errors: unknown[] = [];
  let [sent, isStopped] = [0, false];
  const sending = (async () => {
    for (; !isStopped; sent += 1) {
      await topic.send(sent, { partition: sent % PARTITIONS }).catch((error: unknown) => errors.push(error));
      await sleep(50, undefined, { ref: false });
    }
  })();
  return async () => {
    const goal = sent + PARTITIONS;
    await eventually("each partition has accepted a further record", () => sent > goal);
    isStopped = true;
    await sending;
    assert.deepEqual(errors, []);
    const read: number[] = [];
    for await (const { value } of topic.read({ from: "earliest", to: "latest" })) read.push(value);
    assert.deepEqual(
      read.sort((a, b) => a - b),
      Array.from({ length: sent }, (_, number) => number),
    );
  };
}
