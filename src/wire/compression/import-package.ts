import { QuireError } from "../../base/errors.ts";

/**
 * Loads the package of a compression on first use, so that programs without this compression also run on platforms for
 * which the package has no build. The name is not a literal in `import`, because bundlers would otherwise try to
 * include the binary files and fail.
 *
 * @throws QuireError UNSUPPORTED
 */
export async function importPackage<Module>(compression: string, name: string): Promise<Module> {
  try {
    return (await import(/* webpackIgnore: true */ /* @vite-ignore */ name)) as Module;
  } catch (cause) {
    throw new QuireError(
      "UNSUPPORTED",
      `${compression} cannot be loaded: install the package ${name} where this program runs; ` +
        `it may have no build for ${process.platform} ${process.arch}`,
      { cause },
    );
  }
}
