import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { pathToFileURL } from "node:url";

type Make = (isUnchanged: (file: string) => boolean) => string[];
const { Stages } = (await import(pathToFileURL("scripts/build/stages.mjs").href)) as {
  Stages: new (
    root: string,
    commonInputs: string[],
  ) => { run(name: string, inputs: string[], make: Make): Promise<string[]> };
};

/** A project that is built already. Its only stage copies each changed input. */
async function builtProject(context: TestContext) {
  const root = mkdtempSync(join(tmpdir(), "quire-stages-"));
  context.after(() => rmSync(root, { recursive: true, force: true }));
  const path = (file: string): string => join(root, file);
  const write = (file: string, text: string): void => writeFileSync(path(file), text);
  /** Returns the inputs that were copied, or "skipped". */
  async function build({ inputs = ["a", "b"], afterCopy = (): void => {} } = {}): Promise<string[] | "skipped"> {
    let copied: string[] | "skipped" = "skipped";
    const outputs = inputs.map((file) => `${file}.out`);
    const returned = await new Stages(root, ["lockfile"]).run("copy", inputs, (isUnchanged) => {
      copied = inputs.filter((file) => !isUnchanged(file) || !isUnchanged(`${file}.out`));
      for (const file of copied) write(`${file}.out`, readFileSync(path(file), "utf8"));
      afterCopy();
      return outputs;
    });
    assert.deepEqual(returned, outputs);
    return copied;
  }
  for (const file of ["a", "b", "lockfile"]) write(file, "1");
  assert.deepEqual(await build(), ["a", "b"]);
  return { path, write, build };
}

test("a stage is skipped while nothing changes", async (context) => {
  const { build } = await builtProject(context);
  assert.equal(await build(), "skipped");
});

test("a changed input is built again, also if it has the same size and an older time", async (context) => {
  const { path, write, build } = await builtProject(context);
  write("a", "2");
  utimesSync(path("a"), 1, 1);
  assert.deepEqual(await build(), ["a"]);
  assert.equal(await build(), "skipped");
});

test("a new or a deleted input repeats the stage", async (context) => {
  const { write, build } = await builtProject(context);
  write("c", "1");
  assert.deepEqual(await build({ inputs: ["a", "b", "c"] }), ["c"]);
  assert.deepEqual(await build({ inputs: ["a"] }), []);
});

test("a deleted or damaged output is written again", async (context) => {
  const { path, write, build } = await builtProject(context);
  rmSync(path("a.out"));
  assert.deepEqual(await build(), ["a"]);
  write("b.out", "");
  assert.deepEqual(await build(), ["b"]);
});

test("a changed lockfile repeats everything", async (context) => {
  const { write, build } = await builtProject(context);
  write("lockfile", "22");
  assert.deepEqual(await build(), ["a", "b"]);
});

test("a stage that was interrupted runs again", async (context) => {
  const { write, build } = await builtProject(context);
  write("a", "22");
  await assert.rejects(build({ afterCopy: () => assert.fail("interrupted") }), /interrupted/);
  assert.deepEqual(await build(), ["a"]);
});

test("a half-written record repeats everything", async (context) => {
  const { write, build } = await builtProject(context);
  write("dist/.stages/copy.json", '{"common":');
  assert.deepEqual(await build(), ["a", "b"]);
});

test("an input that changes during the build is built again by the next one", async (context) => {
  const { write, build } = await builtProject(context);
  write("a", "22");
  await build({ afterCopy: () => write("a", "333") });
  assert.deepEqual(await build(), ["a"]);
});
