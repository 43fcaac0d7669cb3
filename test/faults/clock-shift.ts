/**
 * Changes the wall clock of a broker that is started with `node --import` of this file. The clock is that of the system
 * plus the milliseconds in a file, which is read again at each SIGUSR2. The monotonic clock stays as it is, because it
 * does not jump on real systems. This needs no privileges and affects no other process.
 */
import { readFileSync } from "node:fs";

const file = process.env["FAULTS_CLOCK_FILE"];
const System = Date;
let shiftMs = 0;

const shifted = (): number => System.now() + shiftMs;

globalThis.Date = new Proxy(System, {
  apply: () => new System(shifted()).toString(),
  construct: (target, args: unknown[], newTarget) =>
    Reflect.construct(target, args.length === 0 ? [shifted()] : args, newTarget),
  get: (target, name) => (name === "now" ? shifted : Reflect.get(target, name)),
});

process.on("SIGUSR2", () => {
  if (file !== undefined) shiftMs = Number(readFileSync(file, "utf8"));
});
