import { capitalized } from "../../../base/text/capitalized.ts";
import type { Findings } from "./findings.ts";
import type { Problem } from "./problem.ts";

/**
 * Finds the bindings, dead-letter routes and schedules that access rules stop. Several brokers may report the same one.
 */
export function* routeProblems({ now, seen }: Findings): Iterable<Problem> {
  for (const text of new Set(now.brokers.flatMap(({ report }) => report?.suspendedRoutes ?? []))) {
    yield {
      kind: "ROUTE_SUSPENDED",
      summary: capitalized(text),
      remedy:
        "Restore the permission with `quire rule`, declare the route again as a user who has it, or delete the route",
      sinceMs: seen.since(text),
    };
  }
}
