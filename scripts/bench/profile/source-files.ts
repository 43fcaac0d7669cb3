import { readFileSync } from "node:fs";
import { parseSync } from "oxc-parser";
import type { CodePosition } from "./probe/probe-messages.ts";

export interface Frame {
  /**
   * A path below `src` such as `core/broker/write/produce.ts`, or `scripts/…`, `npm:…` or `node:…`. Empty for native
   * code.
   */
  readonly file: string;
  readonly name: string;
}

/** A module in a chunk, and the number of the line at which it begins. */
type Section = readonly [lineNumber: number, module: string];

const SECTION_COMMENT = " src/";

/**
 * Maps positions in compiled code to source files. In a chunk of the package, esbuild writes the path of each module in
 * a comment above its code.
 */
export class SourceFiles {
  readonly #chunks = new Map<string, readonly Section[]>();

  frameOf({ url, lineNumber, functionName }: CodePosition): Frame {
    const name = functionName || "(anonymous)";
    const path = url.replace(/\?.*/, "").replaceAll("\\", "/");
    const packaged = /.*\/node_modules\/(.+)/.exec(path)?.[1];
    if (packaged !== undefined) return { file: `npm:${packaged.replace("/build/src/", "/")}`, name };
    const module = path.includes("/dist/package/")
      ? this.#sectionsOf(url).findLast(([first]) => first <= lineNumber)?.[1]
      : /.*\/(?:src\/|(?=scripts\/))(.+)/.exec(path)?.[1];
    return { file: module ?? path, name };
  }

  /** @param url a path, if the chunk is CommonJS and the position comes from a stack trace */
  #sectionsOf(url: string): readonly Section[] {
    return this.#chunks.getOrInsertComputed(url, () =>
      sectionsIn(readFileSync(url.startsWith("file:") ? new URL(url) : url, "utf8")),
    );
  }
}

function sectionsIn(chunk: string): Section[] {
  return parseSync("chunk.js", chunk)
    .comments.filter(({ value }) => value.startsWith(SECTION_COMMENT))
    .map(({ start, value }) => [chunk.slice(0, start).split("\n").length - 1, value.slice(SECTION_COMMENT.length)]);
}
