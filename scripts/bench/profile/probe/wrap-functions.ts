/**
 * Lets the probe wrap two functions of Quire. The code for this is appended to their chunks while they are loaded, so
 * that a normal process has none of it, and all lines keep their numbers.
 */
import { registerHooks } from "node:module";

const WRAPPERS = "quire.profile.wrappers";

/**
 * The functions, and the modules that declare them. Both are in CommonJS chunks, because `quiremq/testing` contains
 * them.
 */
const MODULES = { crc32: "base/algorithms/crc32.ts", checkBatch: "core/broker/write/check-batch.ts" } as const;

/** Each gets a function of `MODULES`, and returns the one that all its callers use instead. */
export type Wrappers = Readonly<Record<keyof typeof MODULES, (original: never) => unknown>>;

/** Returns the chunk with a call of the wrapper for each function of `MODULES` that it declares. */
export function withWrappers(chunk: string): string {
  const calls = Object.entries(MODULES).map(([name, file]) => {
    if (!chunk.includes(`\n// src/${file}\n`)) return "";
    if (!chunk.includes(`\nfunction ${name}(`))
      throw new Error(
        `${file} does not declare ${name} any more; update scripts/bench/profile/probe/wrap-functions.ts`,
      );
    return `\nexports.${name} = ${name} = globalThis[Symbol.for("${WRAPPERS}")].${name}(${name});`;
  });
  return chunk + calls.join("");
}

/** Applies to the chunks that are loaded afterwards. */
export function wrapFunctions(wrappers: Wrappers): void {
  Reflect.set(globalThis, Symbol.for(WRAPPERS), wrappers);
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      return url.endsWith(".cjs") && loaded.source
        ? { ...loaded, source: withWrappers(String(loaded.source)) }
        : loaded;
    },
  });
}
