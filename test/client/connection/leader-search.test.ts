import assert from "node:assert/strict";
import { test } from "node:test";
import type { Condition } from "../../../src/client/connection/broker-checks.ts";
import { othersInTurn } from "../../../src/client/connection/broker-waits.ts";
import { LeaderSearch } from "../../../src/client/connection/leader-search.ts";
import { FakeClock } from "../../support/fake-clock.ts";

const STALL_MS = 1_000;
const BROKERS = [..."1234567"];
/** The brokers that are cut off from the others, and so from the controller. */
const MINORITY = ["1", "2"];

/** Returns a function that begins a new outage at broker 3, and lists the brokers that the search then chooses. */
function outagesWith(minorityCondition: Condition): (switches: number) => Promise<string[]> {
  const clock = new FakeClock();
  const conditionOf = (address: string): Condition => (MINORITY.includes(address) ? minorityCondition : "serving");
  let watched = "";
  const search = new LeaderSearch({
    clock,
    stallMs: STALL_MS,
    checks: {
      check: async (address) => conditionOf(address),
      findBroker: async (addresses) => addresses.find((address) => conditionOf(address) !== "unreachable"),
    },
    countPartitions: () => 1,
    unlinkedAddresses: () => BROKERS.filter((address) => MINORITY.includes(address) !== MINORITY.includes(watched)),
  });
  return async (switches) => {
    const visited: string[] = [];
    watched = "3";
    clock.advance(3 * STALL_MS);
    while (visited.length < switches) {
      assert.ok(search.isDue, "the search keeps its pace");
      watched = (await search.next(watched, othersInTurn(BROKERS, watched)))?.address ?? watched;
      visited.push(watched);
      clock.advance(STALL_MS);
    }
    return visited;
  };
}

test("the second switch goes to the brokers that are cut off, which may have the partition's quorum", async () => {
  assert.deepEqual(await outagesWith("unready")(2), ["4", "1"]);
});

test("every broker gets its turn in a long outage", async () => {
  const visited = await outagesWith("unready")(10);
  assert.deepEqual([...new Set(visited)].sort(), BROKERS);
});

test("an outage soon after a long one has a search that is as quick", async () => {
  const outage = outagesWith("unready");
  await outage(30);
  assert.deepEqual(await outage(2), ["4", "1"]);
});

test("no switch goes to a broker that is down", async () => {
  assert.deepEqual(await outagesWith("unreachable")(6), ["4", "5", "6", "7", "3", "4"]);
});
