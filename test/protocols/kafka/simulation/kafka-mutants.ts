import { inMix, type Mutant, mutantsOf } from "../../../simulation/mutants/mutant.ts";

const growth = mutantsOf("growth");
const GROUPS = "protocols/kafka/state/groups";
const WAITS = `${GROUPS}/child-waits.ts`;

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
];
