import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { mock } from "node:test";
import { runCommandLine } from "../../../src/cli/command-line/run-command-line.ts";

/**
 * A temporary folder for `quire certs` and `quire init`. They run in this process, because a process for each would
 * take most of the time.
 */
export class Workspace implements Disposable {
  readonly #parent = fs.mkdtempSync(join(tmpdir(), "quire-certs-"));
  /** The `--folder` of all commands. */
  readonly root = join(this.#parent, "my cluster");

  /** Returns the output of a command that must succeed. */
  succeed(...args: readonly string[]): Promise<string> {
    return this.#run(args, 0);
  }

  /** Returns the error of a command that must be refused for its arguments. */
  refusal(...args: readonly string[]): Promise<string> {
    return this.#run(args, 2);
  }

  read(name: string): string {
    return fs.readFileSync(join(this.root, name), "utf8");
  }

  modeOf(name: string): number {
    return fs.statSync(join(this.root, name)).mode & 0o777;
  }

  /** Returns the text of each file by its name, sorted. */
  contents(): Record<string, string> {
    const names = fs.readdirSync(this.root, { recursive: true, encoding: "utf8" }).sort();
    return Object.fromEntries(
      names.filter((name) => fs.statSync(join(this.root, name)).isFile()).map((name) => [name, this.read(name)]),
    );
  }

  changedSince(before: Readonly<Record<string, string>>): string[] {
    return Object.entries(this.contents()).flatMap(([name, text]) => (before[name] === text ? [] : [name]));
  }

  [Symbol.dispose](): void {
    fs.rmSync(this.#parent, { recursive: true });
  }

  async #run(args: readonly string[], expectedCode: number): Promise<string> {
    let output = "";
    const write = process.stdout.write.bind(process.stdout);
    // Commands write texts. The test runner writes bytes, which must reach its parent process.
    const stdout = mock.method(process.stdout, "write", (chunk: string | Uint8Array) => {
      if (typeof chunk !== "string") return write(chunk);
      output += chunk;
      return true;
    });
    const stderr = mock.method(console, "error", (line: string) => {
      output += `${line}\n`;
    });
    // After a failed test, the test runner has set its own exit code.
    const codeOfTests = process.exitCode;
    process.exitCode = 0;
    try {
      await runCommandLine([...args, "--folder", this.root]);
      assert.equal(process.exitCode, expectedCode, `quire ${args.join(" ")}: ${output}`);
      return output;
    } finally {
      process.exitCode = codeOfTests;
      stdout.mock.restore();
      stderr.mock.restore();
    }
  }
}
