/** A Quire group and a Kafka group can have the same name. `--kafka` selects the latter. */

import { printable } from "../../base/text/printable.ts";
import type { GroupSummary, Quire } from "../../client/index.ts";
import { printMessage } from "../output/print.ts";

export const kafkaOption = {
  kafka: { type: "boolean", default: false, describe: "The group is one of Kafka's clients" },
} as const;

export const kindOf = ({ kafka, protocol = "quire" }: GroupSummary): string =>
  kafka === undefined ? protocol : `kafka ${kafka.protocol}`;
export const strategyOf = ({ kafka, strategy }: GroupSummary): string => kafka?.assignor || (strategy ?? "-");

/** False also if the answer is unknown, because it only serves as a hint. */
export async function hasKafkaGroup(quire: Quire, group: string): Promise<boolean> {
  const groups = await quire
    .groups()
    .list({ prefix: group, withKafka: true })
    .catch(() => []);
  return groups.some(({ name, kafka }) => name === group && kafka !== undefined);
}

/** Prints a note if a command that changes a Quire group may have been meant for a Kafka group. */
export async function noteKafkaGroup(
  quire: Quire,
  { group, kafka }: { readonly group: string; readonly kafka: boolean },
): Promise<void> {
  if (!kafka && (await hasKafkaGroup(quire, group)))
    printMessage(`Note: the Kafka group ${printable(group)} is not changed. To change it, add --kafka.`);
}
