import type { Examination } from "../../tools/doctor/examine.ts";
import type { Finding } from "../../tools/doctor/finding.ts";
import { paragraph, plural, prose } from "../output/print.ts";

const LABELS: Readonly<Record<Finding["severity"], string>> = {
  ok: "ok",
  skipped: "-",
  warning: "WARNING",
  problem: "PROBLEM",
};

/**
 * One line for each check, then the advice for warnings and problems. The problems come last, where a terminal shows
 * them.
 */
export function findingsText({ nodeId, isRunning, findings }: Examination): string {
  const problems = findings.filter(({ severity }) => severity === "problem");
  const warnings = findings.filter(({ severity }) => severity === "warning");
  const fine = findings.filter(({ remedy }) => remedy === undefined);
  return [
    `Broker ${nodeId} is ${isRunning ? "running" : "stopped"}.`,
    prose(fine.map(({ severity, check, summary }) => [LABELS[severity], check, summary])),
    ...[...warnings, ...problems].map(adviceText),
    `${plural(problems.length, "problem")}, ${plural(warnings.length, "warning")}.`,
  ].join("\n\n");
}

/** The command is not wrapped, so that it can be copied. */
const adviceText = ({ severity, check, summary, meaning, remedy, command }: Finding): string =>
  [
    paragraph(`${LABELS[severity]} (${check}): ${summary}`),
    paragraph(`${meaning} ${remedy}`),
    ...(command === undefined ? [] : [`  ${command}`]),
  ].join("\n");
