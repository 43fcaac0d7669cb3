import assert from "node:assert/strict";
import { test } from "node:test";
import type { Quire } from "../../../src/client/index.ts";
import { SharedClient } from "../../../src/console/api/shared-client.ts";
import { FakeClock } from "../../support/fake-clock.ts";

test("all requests share a client, which is closed after ten idle minutes and replaced by the next request", async () => {
  const clock = new FakeClock();
  const connected: number[] = [];
  const closed: number[] = [];
  const client = new SharedClient(async () => {
    const id = connected.length + 1;
    connected.push(id);
    return { close: async () => void closed.push(id) } as Partial<Quire> as Quire;
  }, clock);
  let finish = (): void => {};
  const long = client.use(() => new Promise<void>((resolve) => (finish = resolve)));
  await client.use(async () => {});
  clock.advance(3_600_000);
  assert.deepEqual([connected, closed], [[1], []]);
  finish();
  await long;
  clock.advance(599_000);
  await client.use(async () => {});
  clock.advance(601_000);
  await client.use(async () => {});
  assert.deepEqual([connected, closed], [[1, 2], [1]]);
  await client.close();
  assert.deepEqual(closed, [1, 2]);
});
