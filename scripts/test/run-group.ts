/**
 * Runs several test files one after another in this process, each as a test of `node:test` whose subtests are the
 * file's tests.
 *
 * Node starts a process for each file, in which loading modules and compiling them again costs more than most tests do.
 * With its own `--test-isolation=none`, the hooks of each file would run around the tests of all files. Here a test
 * file notices no difference, and still runs alone with `node --test`.
 */
import { createRequire } from "node:module";
import type { TestContext, TestOptions } from "node:test";
import { pathToFileURL } from "node:url";

type Body = (t: TestContext) => void | Promise<void>;
type TestArguments = [name: string, body: Body] | [name: string, options: TestOptions, body: Body];

/** The calls of `test`, `describe` and the hooks in one file or suite. */
interface Declarations {
  readonly hooks: { kind: (typeof HOOKS)[number]; run: () => unknown }[];
  readonly tests: { name: string; options: TestOptions; body: Body }[];
}

export interface Group {
  /** The path of the file for each name in the report. */
  readonly files: Readonly<Record<string, string>>;
  readonly timeoutMsPerFile: number;
}

const HOOKS = ["before", "after", "beforeEach", "afterEach"] as const;

/** Not imported, because the first import fixes the named exports for the whole process. */
const nodeTest: typeof import("node:test") = createRequire(import.meta.url)("node:test");

let collecting: Declarations | undefined;

export function runGroup({ files, timeoutMsPerFile }: Group): void {
  let failFile: (error: unknown) => void = () => undefined;
  // Between files, `node:test` reports these errors itself.
  for (const event of ["uncaughtException", "unhandledRejection"]) process.on(event, (error) => failFile(error));
  // Without this, code that calls `process.exit(0)` would let the remaining files pass unseen.
  let unfinished = Object.keys(files).length;
  process.on("exit", () => {
    if (unfinished > 0) process.exitCode = 1;
  });

  for (const [name, file] of Object.entries(files)) {
    void nodeTest(name, { timeout: timeoutMsPerFile }, async (t) => {
      const uncaught = new Promise((_, reject) => {
        failFile = reject;
      });
      t.signal.addEventListener("abort", () => {
        if (--unfinished === 0) setTimeout(endLeakingProcess, timeoutMsPerFile).unref();
      });
      await Promise.race([uncaught, runFile(t, file)]);
    });
  }
  collectDeclarations();
}

function endLeakingProcess(): void {
  console.error(
    `the tests have ended, but their process is kept alive by: ${process.getActiveResourcesInfo().join(", ")}`,
  );
  process.exit(1);
}

async function runFile(t: TestContext, file: string): Promise<void> {
  const declared = beginCollecting();
  try {
    await import(pathToFileURL(file).href);
  } finally {
    collecting = undefined;
  }
  if (declared.tests.length === 0) throw new Error("the file declares no test");
  await runDeclared(t, declared);
}

function beginCollecting(): Declarations {
  collecting = { hooks: [], tests: [] };
  return collecting;
}

async function runDeclared(t: TestContext, { hooks, tests }: Declarations): Promise<void> {
  for (const { kind, run } of hooks) t[kind](run);
  await Promise.all(tests.map(({ name, options, body }) => t.test(name, options, body)));
}

/**
 * Replaces the exports of `node:test` that declare tests. The originals would attach the tests and hooks of all files
 * to one root.
 */
function collectDeclarations(): void {
  const current = (): Declarations => {
    if (collecting === undefined)
      throw new Error("a test or hook was declared after its file was loaded; inside a test, use t.test or t.after");
    return collecting;
  };
  const named = (args: TestArguments): Declarations["tests"][number] =>
    args.length === 2
      ? { name: args[0], options: {}, body: args[1] }
      : { name: args[0], options: args[1], body: args[2] };
  const test = (...args: TestArguments): void => void current().tests.push(named(args));
  const describe = (...args: TestArguments): void => {
    const { name, options, body } = named(args);
    const outer = current();
    const inner = beginCollecting();
    if (!options.skip) (body as () => void)();
    collecting = outer;
    outer.tests.push({ name, options, body: (t) => runDeclared(t, inner) });
  };
  const hooks = HOOKS.map((kind) => [kind, (run: () => unknown): void => void current().hooks.push({ kind, run })]);
  Object.assign(nodeTest, { test, it: test, describe, suite: describe }, Object.fromEntries(hooks));
}
