import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** The reason for which tests are skipped, or false. `promtool` comes with the package `prometheus` of Debian. */
export const withoutPrometheus: false | string =
  spawnSync("promtool", ["--version"]).status !== 0 && "this machine has no Prometheus (apt-get install prometheus)";

/** Rare garbage collections and a single thread save processor time in short runs. */
const THRIFTY = { GOGC: "400", GOMAXPROCS: "1" };

/** Runs `promtool` with a file. Returns its output if it reports an error, otherwise an empty text. */
export function complaintsOf(command: readonly string[], file: string): string {
  const { status, stdout, stderr } = spawnSync("promtool", [...command, file], {
    encoding: "utf8",
    env: { ...process.env, ...THRIFTY },
  });
  return status === 0 ? "" : `${stdout}\n${stderr}`;
}

/** Like `complaintsOf`, for a file with this content. */
export function complaintsAbout(command: readonly string[], content: string): string {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "quire-promtool-"));
  const folder = temporary.path;
  const file = join(folder, "file.yml");
  writeFileSync(file, content);
  return complaintsOf(command, file);
}
