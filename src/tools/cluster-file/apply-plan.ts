import { QuireError } from "../../base/errors.ts";
import { lineOf, problemLines, problemsError } from "./cluster-file.ts";
import { type Plan, problemOf } from "./plan-changes.ts";
import { lackOf } from "./sections/sections.ts";

/**
 * Checks all changes, and returns the function that makes them. A change that needs `--allow-loss` stops the whole run.
 * Skipping it would report success for a cluster that differs from its file.
 *
 * @throws QuireError PERMISSION_DENIED, INVALID_FIELD
 */
export async function checkPlan(
  plan: Plan,
  { allowsLoss }: { readonly allowsLoss: boolean },
): Promise<() => Promise<void>> {
  const { file, cluster, changes } = plan;
  const problems = [...plan.conflicts];
  let isDenied = false;
  for (const { label, needs, losses = [], rehearse } of changes) {
    const line = file.trees.get(label)?.line;
    if (losses.length > 0 && !allowsLoss)
      problems.push({ line, text: `${label}: ${losses.join(" ")} To accept that, use quire apply with --allow-loss` });
    const lack = lackOf(needs, cluster);
    isDenied ||= lack !== undefined;
    try {
      if (lack === undefined) await rehearse?.();
      else problems.push({ line, text: `${label}: ${lack}; ask an administrator for a rule` });
    } catch (thrown) {
      problems.push(problemOf(file, label, thrown));
    }
  }
  if (problems.length > 0) throw problemsError(isDenied ? "PERMISSION_DENIED" : "INVALID_FIELD", file.path, problems);
  return () => runChanges(plan);
}

async function runChanges({ file, changes }: Plan): Promise<void> {
  for (const [done, { kind, label, run }] of changes.entries()) {
    try {
      await run();
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      // An earlier deletion may have included the object, such as an exchange that is deleted with its last binding.
      if (kind === "delete" && thrown.status === "NOT_FOUND") continue;
      const [failure] = problemLines(file.path, [
        { line: lineOf(file.trees.get(label), thrown), text: `${label}: ${thrown.message}` },
      ]);
      const message = `${failure}\n${done} of ${changes.length} changes are made; to continue, apply the file again`;
      throw new QuireError(thrown.reason, message, { cause: thrown, details: thrown.details });
    }
  }
}
