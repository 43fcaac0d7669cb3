import { findSnippet, snippetsOf } from "./snippets.ts";
import type { Guide } from "./steps.ts";

/** Returns a message for each snippet of a page that its guide neither runs nor lists, and for each stale mark. */
export function coverageProblems(markdown: string, guide: Pick<Guide, "steps" | "omissions"> | undefined): string[] {
  const snippets = snippetsOf(markdown);
  const marks = [
    ...(guide?.steps ?? []).flatMap(({ mark }) => mark ?? []),
    ...(guide?.omissions ?? []).flatMap((omission) => omission.marks),
  ];
  const problems: string[] = [];
  const covered = new Set<string>();
  for (const mark of marks) {
    try {
      covered.add(findSnippet(snippets, mark).code);
    } catch (thrown) {
      problems.push((thrown as Error).message);
    }
  }
  for (const { code } of snippets) if (!covered.has(code)) problems.push(`neither run nor listed: ${code}`);
  return problems;
}
