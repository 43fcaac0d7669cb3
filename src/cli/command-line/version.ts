import { readFileSync } from "node:fs";
import { packageFile } from "../../base/package-file.js";

/** The version of Quire. */
export const { version } = JSON.parse(readFileSync(packageFile("package.json"), "utf8")) as { version: string };
