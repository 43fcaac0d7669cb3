/** The services and messages of the files in proto/. `npm run build` generates this module. */
import type { Schema } from "../../../wire/generated-methods.ts";

export declare const services: Schema["services"];
export declare const types: Schema["types"];
