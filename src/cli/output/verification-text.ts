/** The output of `quire verify`. */
import { formatBytes, formatDuration, plural } from "../../base/text/format.ts";
import { lastCycleText, nextCycleText } from "../../base/text/verification-words.ts";
import type { BrokerVerification, Problem, Quire, VerificationStatus } from "../../client/index.ts";
import { paragraph, table } from "./print.ts";

export interface VerificationReport {
  readonly measuredMs: number;
  readonly brokers: readonly BrokerVerification[];
  /** The damage that is not repaired. */
  readonly problems: readonly Problem[];
}

/** Returns the state of the given brokers, or of all. */
export async function verificationReport(quire: Quire, nodeIds?: readonly number[]): Promise<VerificationReport> {
  const { measuredMs, brokers, problems } = await quire.statistics().cluster({ problems: { kind: "DATA_DAMAGED" } });
  const isSelected = ({ nodeId = 0 }: { readonly nodeId: number | undefined }): boolean =>
    nodeIds?.includes(nodeId) ?? true;
  return {
    measuredMs,
    brokers: brokers.filter(isSelected).map(({ nodeId, verification }) => ({ nodeId, verification })),
    problems: problems.filter(isSelected),
  };
}

export function verificationText({ measuredMs, brokers, problems }: VerificationReport): string {
  const rows = brokers.map(({ nodeId, verification }) =>
    verification === undefined
      ? [nodeId, "no report", "", "", "", "", ""]
      : [nodeId, ...cells(verification, measuredMs)],
  );
  const skipped = brokers.flatMap(({ nodeId, verification }) => {
    const count = verification?.last?.skippedReplicas ?? 0;
    return count === 0 ? [] : `Broker ${nodeId} could not read ${plural(count, "replica")}. Its log has the reason.`;
  });
  return [
    table(["BROKER", "LAST CYCLE ENDED", "TOOK", "READ", "REPAIRED", "DAMAGED", "NEXT CYCLE"], rows),
    ...[...skipped, ...problems.map(({ summary, remedy }) => `${summary}. ${remedy}.`)].map(paragraph),
  ].join("\n\n");
}

function cells(status: VerificationStatus, nowMs: number): (string | number)[] {
  const { last } = status;
  return [
    lastCycleText(status, nowMs),
    last === undefined ? "-" : formatDuration(Math.max(0, last.endedMs - last.beganMs)),
    last === undefined ? "-" : formatBytes(last.readBytes),
    last?.repairedFiles ?? "-",
    status.damagedFiles,
    nextCycleText(status, nowMs),
  ];
}
