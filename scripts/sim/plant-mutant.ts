/** Plants a deliberate mistake in other processes. The files on disk stay as they are. */
import { readFileSync } from "node:fs";
import type { Edit, Mutant } from "../../test/simulation/mutants/mutant.ts";
import { mutate } from "../../test/support/mutate.ts";

const HOOK = new URL("mutant-hook-program.ts", import.meta.url);

/** Returns the mistaken code for the URL of each changed file. Throws if an edit does not fit its file. */
export function mutatedModules(edits: readonly Edit[]): Map<string, string> {
  const modules = new Map<string, string>();
  for (const [file, ofFile] of Map.groupBy(edits, ({ file }) => file)) {
    const url = new URL(`../../${file}`, import.meta.url);
    modules.set(url.href, mutate(readFileSync(url, "utf8"), ...ofFile));
  }
  return modules;
}

/** Returns the environment variables with which a process, and each of its children, loads the mistake. */
export function environmentWith({ edits }: Mutant): Record<string, string> {
  // Fails here, because a test that cannot load would seem to have found the mistake.
  mutatedModules(edits);
  return {
    NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --disable-warning=ExperimentalWarning --import=${HOOK}`,
    TEST_MUTANT_EDITS: JSON.stringify(edits),
  };
}
