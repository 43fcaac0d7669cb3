import type { Difference, DifferenceList } from "../../support/finder/difference.ts";
import { GROUP_DIFFERENCES } from "./group-differences.ts";
import { RECORD_DIFFERENCES } from "./record-differences.ts";
import type { Step } from "./step.ts";
import { TOPIC_DIFFERENCES } from "./topic-differences.ts";

export const KAFKA_DIFFERENCES: readonly Difference<Step>[] = [
  ...RECORD_DIFFERENCES,
  ...GROUP_DIFFERENCES,
  ...TOPIC_DIFFERENCES,
];

export const DIFFERENCES: DifferenceList = {
  title: "Kafka",
  introduction:
    "Compared with three brokers of Kafka 4.4, in the request versions that both serve. The " +
    "[main differences](docs/move-in/kafka.md#main-differences), the " +
    "[supported requests](docs/reference/kafka.md#supported-requests) and the " +
    "[limits](docs/reference/kafka.md#limits) are not repeated here.",
  rows: KAFKA_DIFFERENCES,
};
