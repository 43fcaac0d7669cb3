import { capitalized } from "../../../base/text/capitalized.js";
import type { Findings } from "./findings.js";
import type { Problem } from "./problem.js";

/** Finds the clients that repeat a refused request without end. Several brokers may report the same one. */
export function* clientProblems({ now, seen }: Findings): Iterable<Problem> {
  const reported = now.brokers.flatMap(({ report }) => report?.stuckClients ?? []);
  for (const [summary, remedy] of new Map(reported.map(({ summary, remedy }) => [summary, remedy])))
    yield {
      kind: "CLIENT_STUCK",
      summary: capitalized(summary),
      remedy: capitalized(remedy),
      sinceMs: seen.since(summary),
    };
}
