// `npm run bench -- SCENARIO … [options]`: measures, compares and profiles. `--help` lists the options.
import "./build.mjs";

await import("../dist/scripts/bench/main.js");
