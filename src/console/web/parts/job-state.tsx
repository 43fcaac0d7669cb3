import type { FlowJobState } from "../../../client/index.ts";
import { Condition, type Severity } from "./mark.tsx";

type State = FlowJobState | "finished";

const SEVERITIES: Readonly<Partial<Record<State, Severity>>> = {
  done: "good",
  dead: "bad",
  missing: "bad",
  retrying: "warning",
  expired: "warning",
};

export function JobStateText({ state }: { readonly state: State }) {
  const severity = SEVERITIES[state];
  return severity === undefined ? (
    <span class="condition">{state}</span>
  ) : (
    <Condition severity={severity}>{state}</Condition>
  );
}
