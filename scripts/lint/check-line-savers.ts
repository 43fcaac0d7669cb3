import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** `...{ a, b }` and `const [a, b] = [x, y]`. */
const LINE_SAVER = /\.\.\.\{ \w|^\s*(?:const|let) \[[\w, ]+\] = \[(?!\.\.\.)[^\]]*\];$/;

/** Returns a message for each line in the folder that hides plain properties or declarations to save a line. */
export function checkLineSavers(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((file) => /\.tsx?$/.test(file) && !file.includes("generated"))
    .map((file) => join(folder, file))
    .flatMap((file) =>
      readFileSync(file, "utf8")
        .split("\n")
        .flatMap((line, at) =>
          LINE_SAVER.test(line) ? `${file}:${at + 1}: write each property or variable by itself` : [],
        ),
    );
}
