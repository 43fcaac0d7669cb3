// `npm run pack -- [FOLDER]`: makes the tarballs of both npm packages, and prints their paths.
import { mkdirSync } from "node:fs";
import { readCommandLine } from "./lib/command-line.ts";
import { packClient, packQuire } from "./release/pack.mjs";

const [folder = "."] = readCommandLine(
  "npm run pack -- [FOLDER]\n\nMakes the tarballs of quiremq and quiremq-client.",
  { allowPositionals: true },
).positionals;
await import("./build.mjs");

mkdirSync(folder, { recursive: true });
console.log(packQuire(folder));
console.log(await packClient(folder));
