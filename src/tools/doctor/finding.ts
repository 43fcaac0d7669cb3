export type CheckName =
  | "settings"
  | "cores"
  | "certificates"
  | "folder"
  | "database"
  | "journal"
  | "logs"
  | "clock"
  | "disk"
  | "network"
  | "store"
  | "cluster";

/** The result of one check. */
export interface Finding {
  readonly check: CheckName;
  /**
   * `problem`: the broker cannot start or serve, or data is at risk. `warning`: the broker works, but something needs
   * attention.
   */
  readonly severity: "ok" | "skipped" | "warning" | "problem";
  readonly summary: string;
  /** The consequence of a warning or a problem. */
  readonly meaning?: string;
  /** The next step after a warning or a problem. */
  readonly remedy?: string;
  /** The command line for the next step, if there is one. */
  readonly command?: string;
}

type Advice = Required<Pick<Finding, "meaning" | "remedy">> & Pick<Finding, "command">;

export const ok = (check: CheckName, summary: string): Finding => ({ check, severity: "ok", summary });
export const skipped = (check: CheckName, summary: string): Finding => ({ check, severity: "skipped", summary });
export const warning = (check: CheckName, summary: string, advice: Advice): Finding => ({
  check,
  severity: "warning",
  summary,
  ...advice,
});
export const problem = (check: CheckName, summary: string, advice: Advice): Finding => ({
  check,
  severity: "problem",
  summary,
  ...advice,
});

/** Returns a problem for a refusal of the broker. The message of a refusal has its remedy after the last semicolon. */
export function refusal(check: CheckName, message: string, meaning = "The broker does not start."): Finding {
  const at = message.lastIndexOf("; ");
  if (at < 0) return problem(check, message, { meaning, remedy: "Correct this, then run quire doctor again." });
  const remedy = message.slice(at + 2);
  return problem(check, message.slice(0, at), {
    meaning,
    remedy: `${remedy.charAt(0).toUpperCase()}${remedy.slice(1)}.`,
  });
}

const LISTED_MAX = 5;

/** Lists the first few names, and counts the others. */
export function listed(names: readonly (string | number)[]): string {
  const more = names.length - LISTED_MAX;
  return `${names.slice(0, LISTED_MAX).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}

export const brokersText = (nodeIds: readonly number[]): string =>
  `${nodeIds.length === 1 ? "broker" : "brokers"} ${nodeIds.join(", ")}`;
