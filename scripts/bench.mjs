// `npm run bench -- [--rows a,b] [--rounds 3] [--quick] [--peers] [--no-baseline] [--no-released] [--no-kafka]`:
// measures the rows of scripts/bench/rows.ts, and writes scripts/bench/RESULTS.md.
import "./build.mjs";

await import("../dist/scripts/bench/main.js");
