import { createHash } from "node:crypto";
import fs from "node:fs";
import { join } from "node:path";

/** Returns the name, the time of the last change and the hash of everything in a folder. */
export function folderDigest(folder: string): string[] {
  const names = ["", ...fs.readdirSync(folder, { recursive: true, encoding: "utf8" })].sort();
  return names.map((name) => {
    const stats = fs.statSync(join(folder, name));
    const hash = stats.isFile()
      ? createHash("sha256")
          .update(fs.readFileSync(join(folder, name)))
          .digest("hex")
      : "";
    return `${name} ${stats.mtimeMs} ${hash}`;
  });
}
