// `npm run docs`: generates the manual's pages of settings, metrics and errors.
import { readCommandLine } from "./lib/command-line.mjs";
import { root } from "./lib/project.mjs";

readCommandLine("npm run docs\n\nGenerates settings.md, metrics.md and errors.md in docs/reference. Has no options.");
await import("./build.mjs");
process.chdir(root);
await import("../dist/scripts/docs/main.js");
