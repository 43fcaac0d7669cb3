/**
 * Hooks of Node's module loader that let the probe wrap two functions of Quire. The code for this is appended to their modules while they are loaded, so that
 * a normal process has none of it, and all lines keep their numbers.
 */
import type { LoadHook } from "node:module";

export const WRAPPERS = "quire.profile.wrappers";

/** The functions, and the modules that declare them. */
const MODULES = { crc32: "base/algorithms/crc32.js", checkBatch: "core/broker/write/check-batch.js" } as const;

/** Each gets a function of `MODULES`, and a way to replace it for all its callers. */
export type Wrappers = Readonly<Record<keyof typeof MODULES, (original: never, replace: (wrapped: unknown) => void) => void>>;

/** Returns the source with a call of the wrapper for each function of `MODULES` that it declares, as a module of its own or as part of a bundle. */
export function withWrappers(url: string, source: string): string {
  let result = source;
  for (const [name, file] of Object.entries(MODULES)) {
    if (!url.endsWith(`/src/${file}`) && !source.includes(`\n// ${file}\n`)) continue;
    const declaration = new RegExp(`^(export )?(?:function ${name}\\(|(?:const|let|var)( (?:\\{ ${name} \\}|${name}) =))`, "m");
    if (!declaration.test(source)) throw new Error(`${url} does not declare ${name} any more; update scripts/bench/profile/probe/loader-hooks.ts`);
    result = result.replace(declaration, (found) => found.replace("const ", "let   "));
    result += `\nglobalThis[Symbol.for("${WRAPPERS}")]?.${name}(${name}, (wrapped) => { ${name} = wrapped; });`;
  }
  return result;
}

export const load: LoadHook = async (url, context, next) => {
  const loaded = await next(url, context);
  if (loaded.format !== "module" || !url.includes("/dist/src/") || !(loaded.source instanceof Uint8Array)) return loaded;
  return { ...loaded, source: withWrappers(url, new TextDecoder().decode(loaded.source)) };
};
