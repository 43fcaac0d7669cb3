import assert from "node:assert/strict";
import { test } from "node:test";
import { findMachine } from "../../../src/cli/moves/find-machine.ts";
import { removalsOf } from "../../../src/cli/moves/remove-machine.ts";
import type { BrokerDescription } from "../../../src/client/index.ts";
import { checkRemovals } from "../../../src/node/check-removals.ts";

const brokersOf = (...nodeIds: number[]) =>
  nodeIds.map(
    (nodeId) =>
      ({ nodeId, machine: `m${nodeId % 1_000}`, rack: "", alive: true, state: "active" }) as BrokerDescription,
  );
const topics = [{ name: "orders", replicas: 3 }];

test("a machine is found by its name, or by any of its brokers", () => {
  const brokers = brokersOf(1, 2, 1001, 1002);
  for (const wanted of ["m2", "2", "1002"]) assert.deepEqual(findMachine(brokers, wanted).brokers, brokersOf(2, 1002));
  assert.throws(() => findMachine(brokers, "3"), /no machine "3".*quire cluster status/);
});

test("a machine does not seem removed while a further broker remains", () => {
  assert.throws(() => findMachine(brokersOf(1, 1001, 1002), "2"), /machine m2 \(broker 1002\) still belongs/);
});

test("each broker is replaced by the one at its place, and a smaller machine's brokers take turns", () => {
  const brokers = brokersOf(2, 4, 1002, 1004, 2002);
  const old = findMachine(brokers, "2");
  assert.deepEqual(
    removalsOf(old, findMachine(brokers, "4"), false).map(({ nodeId, options }) => `${nodeId} to ${options.successor}`),
    ["2 to 4", "1002 to 1004", "2002 to 4"],
  );
  assert.throws(() => removalsOf(old, old, false), /it is the same machine/);
});

test("the removal of a machine that a topic needs is refused before its first broker leaves", () => {
  const check = (brokers: BrokerDescription[], allowFewerDomains = false): void =>
    checkRemovals(removalsOf(findMachine(brokers, "3"), undefined, allowFewerDomains), { brokers, topics });
  const three = brokersOf(1, 2, 3, 1001, 1002, 1003);
  assert.throws(() => check(three), /only 2 machines would remain/);
  check(three, true);
  check([...three, ...brokersOf(4)]);
  assert.throws(() => check(brokersOf(1, 2, 3, 1003), true), /only 2 brokers would remain/);
});
