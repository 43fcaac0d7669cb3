import { inMix, leftTo, type Mutant, mutantsOf } from "../../../simulation/mutants/mutant.ts";

const growth = mutantsOf("growth");
const GROUPS = "protocols/kafka/state/groups";
const WAITS = `${GROUPS}/child-waits.ts`;
const WAITS_TEST = "test/protocols/kafka/state/groups/child-waits.test.ts";

const FETCH_WAITS_TEST = "test/protocols/kafka/state/groups/fetch-waits.test.ts";
const grown = (...features: string[]): string[] => ["producer", "growth", ...features];

export const kafkaMutants: readonly Mutant[] = [
  inMix(
    grown("kafka console consumer"),
    growth("a Kafka group without commits waits for one", [
      WAITS,
      "(ancestor) ?? Number.POSITIVE_INFINITY",
      "(ancestor)",
    ]),
  ),
  inMix(
    grown("kafka console consumer", "kafka group without commits"),
    growth("a Kafka group without commits fetches a child at once", [
      WAITS,
      "waits: isUnknown || ",
      "waits: false && ",
    ]),
  ),
  inMix(
    grown("kafka group at latest"),
    growth("a running Kafka group without offsets skips to the end of a child", [
      WAITS,
      "highestKnown < from",
      "false",
    ]),
  ),
  leftTo(
    FETCH_WAITS_TEST,
    growth("a Kafka group without commits keeps its first offset in a child", [WAITS, "remove(ids)", "remove([])"]),
  ),
  inMix(
    ["kafka transactions", "kafka reader"],
    mutantsOf("kafka")("read_committed reads open transactions", [
      "protocols/kafka/listener/data/fetch-handler.ts",
      "request.isolationLevel !== READ_COMMITTED",
      "true",
    ]),
  ),
  inMix(
    ["kafka transactions", "kafka reader"],
    mutantsOf("kafka")("a late EndTxn ends the next transaction", [
      "core/broker/kafka-transactions/transactional-ids.ts",
      'if (hasBegun(id)) return "fenced";',
      "if (hasBegun(id)) return this.#endEpoch({ ...step, producerEpoch: id.producerEpoch }, nowMs);",
    ]),
  ),
  leftTo(
    WAITS_TEST,
    growth("a Kafka group gets a child before it has passed the fence", [WAITS, "child.wait = waits[at];", ""]),
  ),
  leftTo(
    WAITS_TEST,
    growth("a Kafka group gets no first offset in a child", [WAITS, "await commit(offsets)", "await commit([])"]),
  ),
  leftTo(
    WAITS_TEST,
    growth("a Kafka group keeps its children after a reset of its offsets", [WAITS, "this.#children.clear();", ""]),
  ),
  leftTo(
    WAITS_TEST,
    growth("a new coordinator takes the children of a Kafka group away", [WAITS, "owned.has(id)", "false"]),
  ),
  leftTo(
    WAITS_TEST,
    growth("a new Kafka group gets the past of a child after a restart", [WAITS, "this.#older.add(id);", ";"]),
  ),
  leftTo(
    "test/protocols/kafka/listener/groups/growth.slow.test.ts",
    growth("a classic group keeps a waiting child in its leader's assignment", [
      `${GROUPS}/classic/classic-membership.ts`,
      "this.waits.isHeld(at)",
      "false",
    ]),
  ),
];
