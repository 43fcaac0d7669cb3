import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

test("cmd.exe knows the first word of every npm script", () => {
  const { scripts } = JSON.parse(readFileSync("package.json", "utf8")) as { scripts: Record<string, string> };
  const isKnown = (word = ""): boolean =>
    word === "node" || existsSync(`node_modules/.bin/${word}`) || existsSync(`${word}.cmd`);
  assert.deepEqual(
    Object.values(scripts).filter((script) => !isKnown(script.split(" ")[0])),
    [],
  );
});

test("on Windows, the build runs its tools without a shell, which would split and expand their arguments", () => {
  const program = `Object.defineProperty(process, "platform", { value: "win32" });
    const { startTool } = await import(${JSON.stringify(pathToFileURL("scripts/lib/project.mjs").href)});
    process.stdout.write(await startTool("tsc", ["--version"]));`;
  assert.match(
    execFileSync(process.execPath, ["--input-type=module", "--eval", program], { encoding: "utf8" }),
    /^Version \d/,
  );
});
