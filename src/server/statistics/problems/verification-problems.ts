import type { DamagedFile } from "../../../base/cluster/verification-status.ts";
import { formatDuration, plural } from "../../../base/text/format.ts";
import type { Findings } from "./findings.ts";
import type { Problem } from "./problem.ts";
import { listedTopic, topicArguments } from "./topic-names.ts";

/** Finds damage that a broker could not repair, and brokers whose data has not been verified for too long. */
export function* verificationProblems({ now, seen, names }: Findings): Iterable<Problem> {
  for (const { info, report } of now.brokers) {
    const { nodeId } = info;
    for (const [topic, [first, ...others]] of Map.groupBy(report?.damagedFiles ?? [], (file) => file.topic)) {
      if (first === undefined) continue;
      const like = others.length === 0 ? "" : `, like ${plural(others.length, "other file")}`;
      yield {
        kind: "DATA_DAMAGED",
        summary:
          `The file ${first.path} of broker ${nodeId}, with ${contentOf(first, { names })}, is damaged${like}. ` +
          `It is not repaired, because ${first.obstacle}`,
        remedy: remedyFor(first, { names }),
        sinceMs: seen.since(`broker ${nodeId} has damaged files of ${topic}`),
        nodeId,
        ...(topic !== "" && { topic }),
      };
    }
    if (report?.verification?.overdue !== true) continue;
    const { last } = report.verification;
    yield {
      kind: "VERIFICATION_OVERDUE",
      summary:
        last == null
          ? `Broker ${nodeId} has never finished verifying its stored data`
          : `Broker ${nodeId} last finished verifying its stored data ${formatDuration(now.measuredMs - last.endedMs)} ago`,
      remedy: "See its progress with `quire verify status`, and raise verify.bytesPerSecond or verify.periodMs",
      sinceMs: seen.since(`the verification of broker ${nodeId} is overdue`),
      nodeId,
    };
  }
}

function contentOf(
  { topic, partition, path, startOffset, endOffset }: DamagedFile,
  named: Pick<Findings, "names">,
): string {
  if (topic === "") return path.startsWith("logs/") ? "the cluster metadata" : "its database";
  const what = endOffset > startOffset ? `offsets ${startOffset} to ${endOffset - 1}` : "the state";
  return `${what} of ${listedTopic(topic, named)}/${partition}`;
}

function remedyFor({ topic, partition, startOffset, endOffset }: DamagedFile, named: Pick<Findings, "names">): string {
  const retries = "Start any broker that is down, and check this broker's disk";
  if (topic === "" || endOffset === startOffset) return `${retries}. If the damage stays, replace the broker`;
  return (
    `${retries}. If no replica has these records, restore them from a backup, or give up all records up to them with ` +
    `\`quire topic trim ${topicArguments(topic, named)} --partition ${partition} --before ${endOffset}\``
  );
}
