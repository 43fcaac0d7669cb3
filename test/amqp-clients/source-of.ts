import { join } from "node:path";

/** Returns the path of a file of this folder that is not compiled. */
export const sourceOf = (file: string): string => join(import.meta.dirname, file);
