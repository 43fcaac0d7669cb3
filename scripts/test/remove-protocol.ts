import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { LISTS, withoutLinesOf } from "../lint/check-lists.js";

/** Removes a protocol and its tests from a project, as src/protocols/README.md tells a person to. */
export function removeProtocol(project: string, protocol: string): void {
  for (const folder of [
    `src/protocols/${protocol}`,
    `test/protocols/${protocol}`,
    `test/${protocol}-clients`,
    "test/protocols/together",
  ])
    rmSync(join(project, folder), { recursive: true, force: true });
  const files = LISTS.flatMap((folder) =>
    readdirSync(join(project, folder)).map((file) => join(project, folder, file)),
  );
  for (const file of files.filter((each) => each.endsWith(".ts")))
    writeFileSync(file, withoutLinesOf("together", withoutLinesOf(protocol, readFileSync(file, "utf8"))));
}
