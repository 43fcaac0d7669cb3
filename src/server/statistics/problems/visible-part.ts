/** A problem of several topics concerns every user, but their names do not. */
import { type CallContext, maySee } from "../../../base/call-context.ts";
import type { Problem } from "./problem.ts";

export const visiblePart = ({ several, ...problem }: Problem, context: CallContext): Problem =>
  several === undefined || several.topics.every((topic) => maySee(context, "topic", topic))
    ? problem
    : { ...problem, ...several.withoutNames };
