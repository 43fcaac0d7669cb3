import { capitalized } from "../../../base/text/capitalized.ts";
import type { Findings } from "./findings.ts";
import type { Problem } from "./problem.ts";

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
