import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { OpenWatch } from "../../../../src/core/broker/transactions/participant/open-watch.ts";
import type { Participant } from "../../../../src/core/broker/transactions/participant/participant.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";

test("a broker asks about every open transaction, even if it has more of them than it asks about at once", async () => {
  const clock = new FakeClock();
  const asked = new Set<number>();
  const askLeaders = (requests: readonly { producerId: number }[]) =>
    requests.map(({ producerId }) => {
      asked.add(producerId);
      return Promise.resolve("open");
    });
  const watch = new OpenWatch({ clock, askLeaders, scheduler: { of: () => immediateLane } } as never);
  const open = new Map(
    Array.from({ length: 12_000 }, (_, at) => [{ producerId: at + 1, epoch: 0 }, clock.monotonicMs()]),
  );
  watch.add({ isLed: true, open, replica: { replicaSetId: 1 } } as unknown as Participant);

  clock.advance(100);
  await nextTurn();
  assert.equal(asked.size, 10_000);
  clock.advance(100);

  assert.equal(asked.size, 12_000);
  watch.close();
});
