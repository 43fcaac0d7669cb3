import { join } from "node:path";

export const COMPILE_CACHE = join(import.meta.dirname, "../../dist/.compile-cache");

/**
 * Lets the child processes of this one keep the JavaScript and the bytecode of the modules that they load. Without that
 * cache, loading the sources takes twice as long.
 */
export function shareCompileCache(): void {
  process.env["NODE_COMPILE_CACHE"] ??= COMPILE_CACHE;
}
