import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type { CodePosition } from "./probe/probe-messages.js";

export interface Frame {
  /** A path below `src` such as `core/broker/write/produce.ts`, or `scripts/…`, `npm:…` or `node:…`. Empty for native code. */
  readonly file: string;
  readonly name: string;
}

/** Maps positions in compiled code to source files. In a bundle, esbuild writes the path of each module in a comment above its code. */
export class SourceFiles {
  readonly #read: (url: string) => string;
  /** For each bundle, the module of each line. */
  readonly #bundles = new Map<string, readonly string[]>();

  constructor(read = (url: string): string => readFileSync(fileURLToPath(url), "utf8")) {
    this.#read = read;
  }

  frameOf({ url, lineNumber, functionName }: CodePosition): Frame {
    const name = functionName || "(anonymous)";
    const path = url.replace(/\?.*/, "").replaceAll("\\", "/");
    const packaged = /.*\/node_modules\/(.+)/.exec(path)?.[1];
    if (packaged !== undefined) return { file: `npm:${packaged.replace("/build/src/", "/")}`, name };
    const compiled = /.*\/dist\/(?:src\/|(?=scripts\/))(.+)/.exec(path)?.[1];
    if (compiled === undefined) return { file: path, name };
    const file = compiled.endsWith("-bundle.js") ? this.#modulesOf(url)[lineNumber] || compiled : compiled;
    return { file: file.replace(/\.js$/, ".ts"), name };
  }

  #modulesOf(url: string): readonly string[] {
    let modules = this.#bundles.get(url);
    if (modules === undefined) {
      let current = "";
      modules = this.#read(url)
        .split("\n")
        .map((line) => {
          current = /^\/\/ (\S+\.js)$/.exec(line)?.[1] ?? current;
          return current;
        });
      this.#bundles.set(url, modules);
    }
    return modules;
  }
}
