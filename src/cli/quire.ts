#!/usr/bin/env node
/**
 * The path of the program in release 0.2.0, which images and start scripts name. The package has no other modules here,
 * so this one runs the packaged program.
 */
const PACKAGED_PROGRAM = "../../package/quire.js";
await import(PACKAGED_PROGRAM);
