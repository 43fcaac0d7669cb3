import type { MovePlan, Quire } from "../../client/index.ts";
import { print, printMessage } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";
import { planText } from "./plan-text.ts";

export interface PlanArgs {
  readonly "dry-run"?: boolean;
  readonly yes: boolean;
  readonly json: boolean;
  readonly "no-wait": boolean;
  /** The value of `--throttle`. */
  readonly bytesPerSecond: number | undefined;
}

export const estimateFor = ({ bytesPerSecond }: PlanArgs): { readonly bytesPerSecond?: number } =>
  bytesPerSecond === undefined ? {} : { bytesPerSecond };

/** Shows a plan and asks for confirmation. If the plan is to start, sets the throttle and returns true. */
export async function approvePlan(
  quire: Quire,
  plan: MovePlan,
  args: PlanArgs,
  { heading, word }: { heading: string; word: string },
): Promise<boolean> {
  const text = planText(heading, plan);
  if (!args.json) print(`${text}\n`);
  if (args["dry-run"] === true) {
    if (!args.json) printMessage("Nothing was changed, because of --dry-run.");
    return false;
  }
  if (
    !(await isConfirmed({
      question: args.json ? text : "Clients can continue to work meanwhile.",
      word,
      yes: args.yes,
    }))
  )
    return false;
  if (args.bytesPerSecond !== undefined) await quire.admin.throttleMoves(args.bytesPerSecond);
  return true;
}
