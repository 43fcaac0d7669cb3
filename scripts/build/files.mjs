// The files of the build. Paths are relative to the project's folder and have forward slashes, unless a comment says
// otherwise.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import { root } from "../lib/project.mjs";

/**
 * Returns the files at any depth. A missing folder has none.
 *
 * @param {readonly string[]} folders
 * @returns {string[]}
 */
export function filesIn(...folders) {
  return folders
    .filter((folder) => existsSync(join(root, folder)))
    .flatMap((folder) =>
      readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) =>
        entry.isDirectory() ? filesIn(`${folder}/${entry.name}`) : [`${folder}/${entry.name}`],
      ),
    );
}

/**
 * Writes a file unless it has this content already: programs may be reading it, and a new time would repeat the later
 * stages. Returns its relative path.
 *
 * @param {string} path absolute or relative
 * @param {string | Buffer} content
 */
export function write(path, content) {
  const file = resolve(root, path);
  mkdirSync(dirname(file), { recursive: true });
  if (!existsSync(file) || !readFileSync(file).equals(Buffer.from(content))) writeFileSync(file, content);
  return relative(root, file).replaceAll(sep, "/");
}

/**
 * Removes all other files from folders that hold only generated files. Returns `kept`.
 *
 * @param {string[]} kept
 * @param {readonly string[]} folders
 */
export function keepOnly(kept, ...folders) {
  for (const file of filesIn(...folders)) if (!kept.includes(file)) rmSync(join(root, file), { force: true });
  return kept;
}
