import { inMix, leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("growth");

const ORDER = "core/broker/queues/order/fenced-order.ts";
const ANCESTOR = "core/broker/queues/order/ancestor-keys.ts";
const DESCENDANT = "core/broker/queues/order/descendant-keys.ts";
const STATES = "core/broker/queues/order/key-states.ts";
const RUNNER = "core/broker/queues/leader/schedule-runner.ts";

const TESTS = "test/core/broker/queues/order/fenced-order.test.ts";
const QUEUES = "test/simulation/scenarios/grown-queues.slow.test.ts";
const SCHEDULES = "test/simulation/scenarios/grown-schedules.slow.test.ts";

/** Mistakes in ordered queue groups and schedules across a fence. */
export const orderMutants: readonly Mutant[] = [
  mutant("the jobs of a child do not wait for its ancestors", [
    ORDER,
    "ancestor.holdsBack(offset, hash)) && !hasBegun",
    "false) && !hasBegun",
  ]),
  inMix(
    ["delays", "ordered queue group", "growth"],
    mutant("a late job overtakes the waiting jobs of a child", [
      DESCENDANT,
      "this.#turns.update(hashes && next)",
      "this.#turns.update()",
    ]),
  ),
  leftTo(
    TESTS,
    mutant("an ancestor releases the key of an expired job at once", [
      DESCENDANT,
      "dispatcher.unfit.hasAnyBefore(fence)",
      "false",
    ]),
  ),
  leftTo(
    TESTS,
    mutant("a new leader of a child assumes that no key is held", [
      ANCESTOR,
      "held = KeySet.ALL",
      "held = KeySet.NONE",
    ]),
  ),
  leftTo(
    QUEUES,
    mutant("a child's jobs wait only for its parent", [
      ORDER,
      "ancestorsOf(topic ?? {}, partition.partition)",
      "ancestorsOf(topic ?? {}, partition.partition).slice(0, 1)",
    ]),
  ),
  leftTo(
    QUEUES,
    mutant("an ancestor names its keys before it has found its jobs", [
      DESCENDANT,
      "state.nextUnfinished(foundTo) >= fence",
      "true",
    ]),
  ),
  leftTo(
    TESTS,
    mutant("a late job runs beside the begun job of its key", [
      DESCENDANT,
      "KeySet.decode(obeyed.busy)",
      "KeySet.NONE",
    ]),
  ),
  leftTo(
    QUEUES,
    mutant("an ancestor with dead letters has passed its fence", [
      DESCENDANT,
      "state.dead.offsets.next(0) >= fence",
      "true",
    ]),
  ),
  leftTo(
    QUEUES,
    mutant("a dead letter holds no key in a descendant", [
      STATES,
      "return state.dead.holding.has(offset)",
      "return false",
    ]),
  ),
  leftTo(
    TESTS,
    mutant("a new leader of an ancestor forgets its descendants", [ORDER, "state.descendants?.map(", "[].map("]),
  ),
  leftTo(
    TESTS,
    mutant("an ancestor names its keys without confirming its leadership", [
      "core/broker/queues/order/order-requests.ts",
      "await led.replica.readIndex(); return await",
      "return await",
    ]),
  ),
  leftTo(
    TESTS,
    mutant("a descendant gives up keys without confirming its leadership", [
      ANCESTOR,
      "await replica.readIndex();",
      ";",
    ]),
  ),
  leftTo(
    TESTS,
    mutant("an ancestor keeps a key that it has given back", [
      DESCENDANT,
      "this.#taken.intersection(keys)",
      "this.#taken",
    ]),
  ),
  leftTo(
    SCHEDULES,
    mutant("a schedule appends behind the fence", [RUNNER, "services.checkFence(this.#partition, routedBy);", ";"]),
  ),
  leftTo(
    SCHEDULES,
    mutant("a moved schedule forgets its last occurrence", [RUNNER, "this.#inherited?.throughMs ?? 0", "0"]),
  ),
  leftTo(
    SCHEDULES,
    mutant("a moved schedule forgets its last job", [RUNNER, "this.#inherited?.unfinished", "undefined"]),
  ),
];
