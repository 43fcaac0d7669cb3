import { createRequire } from "node:module";
import { dirname, join } from "node:path";

/**
 * Returns the absolute path of a file of the package. A path relative to a module would be wrong, because the build
 * moves the modules into chunks.
 *
 * @param path relative to the folder of package.json
 */
export const packageFile = (path: string): string =>
  join(dirname(createRequire(import.meta.url).resolve("quiremq/package.json")), path);
