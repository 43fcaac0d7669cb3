import { fileURLToPath } from "node:url";

/** Returns the path of a file of this folder that is not compiled. */
export const sourceOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));
