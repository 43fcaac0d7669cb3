import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";

export const manifest = JSON.parse(readFileSync("package.json", "utf8")) as {
  bin: { quire: string };
  exports: Record<string, string | { types: string; default: string }>;
  typesVersions?: { "*": Record<string, readonly string[]> };
};
export const entryPoints = Object.entries(manifest.exports).flatMap(([path, files]) =>
  typeof files === "string" ? [] : [{ path, ...files }],
);

let packed: ReadonlySet<string> | undefined;

/** Returns the paths of the files that `npm pack` puts into the package. */
export function packedFiles(): ReadonlySet<string> {
  if (packed !== undefined) return packed;
  const options = { encoding: "utf8", stdio: "pipe", maxBuffer: 16 * 1024 * 1024 } as const;
  const [{ files }] = JSON.parse(execFileSync("npm", ["pack", "--dry-run", "--json", "--ignore-scripts"], options)) as [
    { files: readonly { path: string }[] },
  ];
  packed = new Set(files.map(({ path }) => path));
  return packed;
}
