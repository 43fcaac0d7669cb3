/** The output of `topic explain` for people. */

import { formatDuration } from "../../base/text/exact-units.ts";
import type { DurabilitySettings, Explanation } from "../../base/topics/explain-durability.ts";
import { paragraph, prose, table } from "../output/print.ts";
import type { CurrentTolerance } from "./current-tolerance.ts";

const PARTITIONS_SHOWN_MAX = 10;

export function explanationText(
  title: string,
  { quorum: { n, w, r }, flush, flushIntervalMs }: DurabilitySettings,
  explanation: Explanation,
): string {
  const flushed =
    flush === "batch" ? "fsync before acknowledgement" : `fsync within ${formatDuration(flushIntervalMs)}`;
  return [
    paragraph(`${title}: N=${n} replicas, W=${w} to acknowledge, R=${r} to elect, ${flushed}`),
    "",
    prose(explanation.sentences.map(({ about, text }) => [about, text])),
    "",
    table(
      ["BROKERS DOWN", "WRITES IF THE LEADER IS UP", "WRITES IF IT IS DOWN"],
      explanation.brokersDown.map(({ down, leaderUp, leaderDown }) => [
        `${down} of ${n}`,
        leaderUp ?? "-",
        leaderDown ?? "-",
      ]),
    ),
    "",
    table(
      ["DISKS PERMANENTLY LOST", "ACKNOWLEDGED RECORDS", "ELECTIONS"],
      explanation.disksLost.map(({ lost, records, elections }) => [
        `${lost} of ${n}`,
        records,
        elections ? "go on" : "stop",
      ]),
    ),
  ].join("\n");
}

/** Describes what each partition tolerates now. Partitions with the same description are listed together. */
export function currentToleranceText(states: readonly CurrentTolerance[]): string {
  const partitionsByText = new Map<string, number[]>();
  for (const state of states) {
    const text = textOf(state);
    partitionsByText.getOrInsert(text, []).push(state.partition);
  }
  return prose(
    [...partitionsByText].map(([text, partitions]) => [`Now ${nameOf(partitions, states.length)}: ${text}`]),
  );
}

function textOf({ state, down, incomplete, mayStillFail }: CurrentTolerance): string {
  if (state === "unknown") return "unknown whether replicas are complete, because a broker did not answer.";
  const brokers = (nodeIds: readonly number[], condition: string): string[] =>
    nodeIds.length === 0
      ? []
      : [
          `${nodeIds.length === 1 ? "broker" : "brokers"} ${[...nodeIds].sort((a, b) => a - b).join(", ")} ` +
            `${condition}`,
        ];
  const problems = [...brokers(down, "down"), ...brokers(incomplete, "incomplete")];
  const replicas = problems.length === 0 ? "all replicas complete" : problems.join("; ");
  if (state === "stopped") return `${replicas}. Writes are not possible.`;
  const more = problems.length === 0 ? "" : " more";
  if (mayStillFail === 0) return `${replicas}. One${more} failed broker stops writes or elections.`;
  return (
    `${replicas}. ` +
    `Writes continue if ${mayStillFail === 1 ? `one${more} broker fails` : `${mayStillFail}${more} brokers fail`}.`
  );
}

function nameOf(partitions: readonly number[], total: number): string {
  if (partitions.length === total) return total === 1 ? "its partition" : `all ${total} partitions`;
  const more = partitions.length - PARTITIONS_SHOWN_MAX;
  const shown = partitions.slice(0, PARTITIONS_SHOWN_MAX).join(", ");
  return `${partitions.length === 1 ? "partition" : "partitions"} ${shown}${more > 0 ? ` and ${more} more` : ""}`;
}
