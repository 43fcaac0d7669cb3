// `npm run profile -- ROW [--seconds 8] [--top 10] [--average] [--json] [--quick]`: runs a row of the benchmark, and
// prints where its processes spend processor time, allocate and copy.
import "./build.mjs";

await import("../dist/scripts/profile/main.js");
