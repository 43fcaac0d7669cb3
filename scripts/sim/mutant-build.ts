import { linkSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Edit, Mutant } from "../../test/simulation/mutants/mutant.ts";
import { mutate } from "../../test/support/mutate.ts";

/** The folder of the correct build. */
export const BUILT = join(import.meta.dirname, "../..");

/**
 * A copy of this build with one deliberate mistake at a time. It is in the same parent folder, so that relative paths
 * to files outside the build stay valid.
 */
export class MutantBuild {
  readonly folder = mkdtempSync(`${BUILT}-mutant-`);
  #edits: readonly Edit[] = [];

  constructor() {
    for (const part of ["src", "test", "scripts"]) linkAll(join(BUILT, part), join(this.folder, part));
  }

  /** Replaces the former mistake. */
  plant({ edits }: Mutant): void {
    for (const { file } of this.#edits) replaceFile(join(this.folder, file), readFileSync(join(BUILT, file), "utf8"));
    this.#edits = edits;
    for (const edit of edits) {
      const path = join(this.folder, edit.file);
      replaceFile(path, mutate(readFileSync(path, "utf8"), edit));
    }
  }

  /** The program that runs seeds with the mistake. */
  get worker(): string {
    return join(this.folder, "scripts/sim/worker.js");
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Removes the file first, because it is a hard link to the original. */
function replaceFile(path: string, code: string): void {
  rmSync(path);
  writeFileSync(path, code);
}

function linkAll(from: string, to: string): void {
  mkdirSync(to, { recursive: true });
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) linkAll(source, target);
    else if (!/\.(map|d\.ts)$/.test(entry.name)) linkSync(source, target);
  }
}
