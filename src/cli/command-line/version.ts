import { readFileSync } from "node:fs";
import { packageFile } from "../../base/package-file.ts";

/** The version of Quire. */
export const { version } = JSON.parse(readFileSync(packageFile("package.json"), "utf8")) as { version: string };
