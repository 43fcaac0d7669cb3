import { readFileSync } from "node:fs";
import { packageFile } from "../base/package-file.ts";

/** The release of Quire that this broker runs, from package.json. */
export const { version: release } = JSON.parse(readFileSync(packageFile("package.json"), "utf8")) as {
  version: string;
};
