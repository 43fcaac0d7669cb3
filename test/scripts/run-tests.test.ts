import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { groupsOf } from "../../scripts/test/groups.ts";

/** Runs test files, which are given as their code, in one group. */
function run(files: Record<string, string>, options = {}) {
  const folder = mkdtempSync(join(tmpdir(), "quire-runner-"));
  try {
    writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
    for (const [name, code] of Object.entries(files)) {
      const path = join(folder, name.endsWith(".ts") ? name : `test/x/${name}.test.ts`);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, `import { after, afterEach, before, describe, test } from "node:test";\n${code}`);
    }
    const main = `import { runTests } from ${JSON.stringify(new URL("../../scripts/test/run-tests.ts", import.meta.url))};
      process.exitCode = (await runTests({ parts: [], withSlow: true, ...${JSON.stringify({ folder, ...options })} })) ? 0 : 1;`;
    writeFileSync(join(folder, "main.js"), main);
    return spawnSync(process.execPath, [join(folder, "main.js")], {
      encoding: "utf8",
      env: { ...process.env, NODE_TEST_CONTEXT: undefined },
    });
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test("files share a process, but each has its own hooks, and skipped tests are named", () => {
  const { status, stdout } = run({
    a: `globalThis.calls = [];
      before(async () => calls.push(await "before"));
      afterEach(() => calls.push("afterEach"));
      after(() => calls.push("after"));
      test("one", () => calls.push("one"));`,
    b: `describe("suite", () => { after(() => calls.push("suite ended")); test("two", () => calls.push("two")); });
      test("three", { skip: "needs a tool" }, () => { throw new Error(); });
      test("four", () => console.log(calls.join()));`,
  });
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^before,one,afterEach,after,two,suite ended$/m);
  assert.match(stdout, /- three \(skipped: needs a tool\)/);
  assert.match(stdout, /The slowest files:\n.* s {2}test\/x\/[ab].test.ts\n/);
  assert.match(stdout, / passed, 0 failed, 1 skipped\n$/);
});

test("the quick run names only the files with a failed or skipped test", () => {
  const files = {
    a: `test("t", () => {});`,
    b: `test("t", (t) => t.diagnostic("a figure"));`,
    c: `test("t", { skip: "needs a tool" }, () => {});`,
  };
  const { status, stdout } = run(
    { ...files, d: `test("t", () => { throw new Error("wrong"); });` },
    { withSlow: false },
  );
  assert.equal(status, 1, stdout);
  assert.match(
    stdout,
    /^\.\.\n✔ test\/x\/c.test.ts .*\n {2}- t \(skipped: needs a tool\)\n✖ test\/x\/d.test.ts .*\n {2}✖ t\n +wrong\n/,
  );
  assert.doesNotMatch(stdout, /x\/[ab].test.ts/);
  assert.match(stdout, /The tests printed:\n +ℹ a figure\n/);
  assert.doesNotMatch(run(files, { withSlow: false }).stdout, /a figure/);
});

test("a thorough run has only the files with more cases, and asks for them", () => {
  const files = {
    a: `test("t", () => console.log("cases:", process.env.TEST_THOROUGH));`,
    b: `const atEveryStep = () => {}; test("t", () => atEveryStep());`,
    c: `test("t", () => {});`,
  };
  const { status, stdout } = run(files, { isThorough: true });
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^cases: 1$/m);
  assert.deepEqual(stdout.match(/(?<=✔ test\/x\/)\w/g), ["a", "b"]);
});

test("no async hook follows the promises of a test", () => {
  const { stdout } = run({
    a: `import { executionAsyncResource } from "node:async_hooks";
      test("t", () => Promise.resolve().then(() => console.log("followed:", executionAsyncResource() instanceof Promise)));`,
  });
  assert.match(stdout, /^followed: false$/m);
});

test("each kind of failure is reported with its file, and the other files still run", () => {
  const failures = {
    thrown: `test("t", () => { throw new Error("thrown!"); });`,
    nested: `describe("d", () => { test("t", () => { throw new Error("nested!"); }); });`,
    before: `before(() => { throw new Error("before!"); }); test("t", () => {});`,
    after: `after(() => { throw new Error("after!"); }); test("t", () => {});`,
    import: `throw new Error("import!");`,
    uncaught: `test("t", () => new Promise(() => setTimeout(() => { throw new Error("uncaught!"); })));`,
    unhandled: `test("t", () => new Promise(() => { setTimeout(() => {}, 50); Promise.reject(new Error("unhandled!")); }));`,
  };
  const { status, stdout } = run({ ...failures, empty: "", z: `test("t", () => {});` });
  assert.equal(status, 1);
  for (const name of Object.keys(failures))
    assert.match(stdout, new RegExp(`✖ test/x/${name}.test.ts.*\\n +Error: ${name}!`));
  assert.match(stdout, /✖ test\/x\/empty.test.ts\n +Error: the file declares no test/);
  assert.match(stdout, /✔ test\/x\/z.test.ts/);
});

for (const [what, body] of Object.entries({
  "ends its process": "process.exit(0)",
  "throws after its end": "void setTimeout(() => { throw new Error(); }, 50)",
})) {
  test(`a test that ${what} fails the run`, () => {
    const { status, stdout } = run({ a: `test("t", () => {});`, b: `test("t", () => ${body});` });
    assert.equal(status, 1, stdout);
    assert.match(stdout, /passed, [1-9]\d* failed/);
  });
}

test("a test that never ends fails the run, whether or not it keeps its process alive", () => {
  for (const body of ["new Promise(() => {})", "new Promise(() => setInterval(() => {}, 100))"]) {
    const { status, stdout } = run({ a: `test("t", () => ${body});` }, { timeoutMsPerFile: 500 });
    assert.equal(status, 1, stdout);
    assert.match(stdout, /0 passed, [1-9]\d* failed/);
  }
});

const filesIn = (folder: string, count: number, ending = "test.ts"): string[] =>
  Array.from({ length: count }, (_, at) => `test/${folder}/${100 + at}.${ending}`);

test("groups stay within a folder, have even sizes, and follow the slow files", () => {
  const broker = filesIn("core/broker", 100);
  const groups = groupsOf(["test/system/b.test.ts", "test/broker/a.slow.test.ts", ...broker, "test/base/a.test.ts"]);
  assert.deepEqual(
    groups.map(({ length }) => length),
    [1, 1, 1, 33, 34, 33],
  );
  assert.deepEqual(groups.slice(3).flat(), broker);
  const system = filesIn("protocols/x/system", 2, "slow.test.ts");
  const fuzz = ["test/fuzz/a.test.ts", "test/protocols/x/fuzz/a.test.ts"];
  const [slow, quick] = ["test/protocols/x/z.slow.test.ts", "test/protocols/x/z.test.ts"];
  assert.deepEqual(groupsOf([quick, slow, ...system, ...fuzz]), [system, [slow], fuzz, [quick]]);
});

test("groups of system tests alternate with other slow ones, and none is left out when one kind has more", () => {
  const order = (systemFiles: number, slowFiles: number): string =>
    groupsOf([...filesIn("system", systemFiles), ...filesIn("core", slowFiles, "slow.test.ts")])
      .map((group) => `${group[0]?.split("/")[1]} ${group.length}`)
      .join(", ");
  assert.equal(order(12, 24), "system 4, core 24, system 4, system 4");
  assert.equal(order(8, 72), "system 4, core 24, system 4, core 24, core 24");
});
