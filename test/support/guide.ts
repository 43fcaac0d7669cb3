/** Takes programs from the pages of the manual, and runs them. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { transform } from "esbuild";
import { parseSync } from "oxc-parser";

export interface Block {
  /** The word after the opening fence. JavaScript counts as `ts`. */
  readonly language: string;
  readonly code: string;
}

/** Texts of a program, such as addresses, and what a test needs in their place. The program must contain each. */
type Replacements = Readonly<Record<string, string>>;

export interface RunOptions {
  /** Values that the program gets in place of these imports. The real module must still export each name. */
  readonly imports?: object;
  readonly replace?: Replacements;
  /** An expression that is evaluated after the program's last line. `run` returns its value. */
  readonly result?: string;
}

/** Returns the fenced blocks of a page, also those in lists. `page` is relative to the root of the project. */
export function blocksOf(page: string): Block[] {
  const text = readFileSync(new URL(`../../${page}`, import.meta.url), "utf8").replaceAll("\r\n", "\n");
  return [...text.matchAll(/^( *)```(\w*)\n(.*?)^\1```/gms)].map(([, indent = "", language = "", code = ""]) => ({
    language: language === "js" ? "ts" : language,
    code: code.replaceAll(new RegExp(`^${indent}`, "gm"), ""),
  }));
}

/** The programs of one page in one language. A test selects a program by a text that no other contains. */
export class Guide {
  readonly #page: string;
  readonly #programs: readonly string[];
  readonly #taken = new Set<string>();

  constructor(page: string, language = "ts") {
    this.#page = page;
    this.#programs = blocksOf(page).flatMap((block) => (block.language === language ? [block.code] : []));
  }

  /** Returns a program that the caller runs itself. */
  take(text: string, replace: Replacements = {}): string {
    const matching = this.#programs.filter((program) => program.includes(text));
    assert.equal(matching.length, 1, `${matching.length} programs of ${this.#page} contain: ${text}`);
    let program = matching[0] as string;
    this.#taken.add(program);
    for (const [old, replacement] of Object.entries(replace)) {
      assert.ok(program.includes(old), `a program of ${this.#page} no longer contains: ${old}`);
      program = program.replaceAll(old, () => replacement);
    }
    return program;
  }

  /** Runs a program in this process. `names` has the values that it takes from earlier programs or from the reader. */
  async run<Result = void>(text: string, names: object, options: RunOptions = {}): Promise<Result> {
    const { body, imported } = await resolveImports(this.take(text, options.replace), options.imports ?? {});
    const { code } = await transform(`return (async () => {\n${body}\nreturn ${options.result ?? ""};\n})();`, {
      loader: "ts",
      target: "node26",
      tsconfigRaw: { compilerOptions: { experimentalDecorators: true } },
    });
    const scope = { ...names, ...imported };
    return new Function(...Object.keys(scope), `"use strict";${code}`)(...Object.values(scope));
  }

  /** Fails if the page has a program that no test has taken. It belongs at the end of the page's tests. */
  assertAllRun(): void {
    const others = this.#programs.filter((program) => !this.#taken.has(program));
    assert.equal(others.length, 0, `no test has run these programs of ${this.#page}:\n\n${others.join("\n")}`);
  }
}

/** Loads the modules that a program imports. Returns the imported values, and the program without its imports. */
async function resolveImports(program: string, substitutes: object): Promise<{ body: string; imported: object }> {
  const imported: Record<string, unknown> = {};
  let body = program;
  for (const { moduleRequest, entries, start, end } of parseSync("program.ts", program).module.staticImports) {
    const module = await import(moduleRequest.value);
    for (const { importName, localName } of entries.filter(({ isType }) => !isType)) {
      const name = importName.name ?? "default";
      assert.ok(name in module, `${moduleRequest.value} does not export ${name}`);
      imported[localName.value] = Reflect.get(substitutes, localName.value) ?? module[name];
    }
    body = body.replace(program.slice(start, end), "");
  }
  return { body, imported };
}
