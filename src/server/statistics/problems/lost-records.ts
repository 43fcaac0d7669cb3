import { plural } from "../../../base/text/format.ts";
import type { LossReport } from "../../../core/links/broker-report.ts";
import type { Findings } from "./findings.ts";
import type { Problem } from "./problem.ts";
import { listedTopic } from "./topic-names.ts";

const NAMED_MAX = 5;
/** The remedy does without the exact offsets if the replica is not refilled within this time. */
const COMPARE_WAIT_MS = 30_000;

/** Finds the losses that a rollback has caused: one problem for each broker that knows of them, and each topic. */
export function* lostRecords({ now, names }: Findings): Iterable<Problem> {
  for (const { info, report } of now.brokers) {
    const { nodeId } = info;
    for (const [topic, losses] of Map.groupBy(report?.losses ?? [], (loss) => loss.topic)) {
      const [first] = losses;
      if (first === undefined) continue;
      const folder =
        losses.length === 1 ? first.folder : `${first.folder}, and repeat this for the other folders beside it,`;
      const isKept = losses.some(({ fromOffset, endOffset }) => endOffset > fromOffset);
      const step = isKept
        ? `Save the records with \`quire doctor lost-records ${first.folder}\` on broker ${nodeId}, and send them again`
        : topic === ""
          ? "Check the topics, groups, users and rules, and repeat the changes that are missing"
          : "Send the missing records again, if their source still has them";
      const isBeingCompared = losses.some(
        ({ isCertain, fromOffset, endOffset, noticedMs }) =>
          !isCertain && endOffset > fromOffset && Math.abs(now.measuredMs - noticedMs) < COMPARE_WAIT_MS,
      );
      const what =
        topic === ""
          ? `its latest changes to the cluster metadata${isKept ? ", and records of an unknown topic" : ""}`
          : describe(listedTopic(topic, { names }), losses);
      const verb = losses.every(({ isCertain }) => isCertain) ? "has lost" : "may have lost";
      yield {
        kind: "RECORDS_LOST",
        summary: `A data folder went back in time, and the cluster ${verb} ${what}`,
        remedy: isBeingCompared
          ? `Wait half a minute, while broker ${nodeId} finds out which records are missing; it keeps all of them`
          : `${step}; then delete ${folder} on broker ${nodeId}`,
        sinceMs: first.noticedMs,
        nodeId,
        ...(topic !== "" && { topic }),
      };
    }
  }
}

function describe(topic: string, losses: readonly LossReport[]): string {
  const named = losses.slice(0, NAMED_MAX).map(({ partition, fromOffset, endOffset }) => {
    const records = endOffset > fromOffset ? `offsets ${fromOffset} to ${endOffset - 1}` : "the latest records";
    return `${records} of ${topic}/${partition}`;
  });
  const others = losses.length - named.length;
  return named.join(", ") + (others === 0 ? "" : `, and records of ${plural(others, "other partition")}`);
}
