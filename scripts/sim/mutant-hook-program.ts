/** Node imports this file first in a process with a deliberate mistake. See `environmentWith`. */
import { registerHooks } from "node:module";
import { mutatedModules } from "./plant-mutant.ts";

const modules = mutatedModules(JSON.parse(process.env["TEST_MUTANT_EDITS"] ?? ""));

registerHooks({
  load(url, context, nextLoad) {
    const source = modules.get(url);
    return source === undefined ? nextLoad(url, context) : { format: "module", source, shortCircuit: true };
  },
});
