import { leftTo, type Mutant, mutantsOf } from "../../../simulation/mutants/mutant.js";

const growth = mutantsOf("growth");
const GROUPS = "protocols/kafka/state/groups";
const WAITS = `${GROUPS}/child-waits.js`;
const WAITS_TEST = "test/protocols/kafka/state/groups/child-waits.test.ts";

/** The simulation has no Kafka clients, so tests find these. */
export const kafkaMutants: readonly Mutant[] = [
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
      `${GROUPS}/classic/classic-membership.js`,
      "this.waits.isHeld(at)",
      "false",
    ]),
  ),
];
