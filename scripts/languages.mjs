// `npm run test:languages`: follows proto/README.md: generates code for other languages, and runs programs in them.
import { readCommandLine } from "./lib/command-line.mjs";
import { run } from "./lib/project.mjs";

readCommandLine("npm run test:languages\n\nFollows proto/README.md in other languages. Has no options.");
await import("./build.mjs");
run(process.execPath, ["--test-reporter=spec", "dist/test/languages/follow-manual.js"]);
