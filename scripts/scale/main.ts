/** Prints the CPU time of each step, and the longest turn of the event loop in it. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import yargs from "yargs";
import { hideBin } from "yargs/helpers";
import { ScaledBroker } from "./scaled-broker.ts";
import { type Step, stepsOf } from "./steps.ts";

const { brokers, partitions } = yargs(hideBin(process.argv))
  .usage("npm run scale -- [options]\n\nMeasures the control plane of a large cluster.")
  .options({
    brokers: { type: "number", default: 50, describe: "At least 5" },
    partitions: { type: "number", default: 100_000, describe: "A multiple of 20" },
  })
  .check((given) => (Number.isInteger(given.brokers) && given.brokers >= 5) || "--brokers must be at least 5")
  .check((given) => (given.partitions > 0 && given.partitions % 20 === 0) || "--partitions must be a multiple of 20")
  .version(false)
  .strict()
  .parseSync();

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

function heapMb(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed / 1e6;
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** A turn counts with the lower of its CPU time and its duration, so that neither other processes nor threads add. */
async function measure({ name, prepare, run }: Step): Promise<void> {
  prepare?.();
  const beganMs = cpuMs();
  let isRunning = true;
  let longestMs = 0;
  void nextTurn()
    .then(run)
    .then(() => (isRunning = false));
  for (let calmTurns = 0; calmTurns < 3; calmTurns = isRunning || broker.reconciler.pending > 1 ? 0 : calmTurns + 1) {
    const [cpu, wall] = [cpuMs(), performance.now()];
    await nextTurn();
    longestMs = Math.max(longestMs, Math.min(cpuMs() - cpu, performance.now() - wall));
  }
  const figures = [cpuMs() - beganMs, longestMs].map((ms) => ms.toFixed(0).padStart(14));
  console.log(name.padEnd(32) + figures.join(""));
}

const broker = new ScaledBroker();
await broker.start(brokers);
const emptyMb = heapMb();
const facts: string[] = [];
console.log(`${brokers} brokers, ${partitions} partitions`.padEnd(32), "       CPU ms  longest turn");
for (const step of stepsOf(broker, partitions, (bytes) => facts.push(`snapshot ${(bytes / 1e6).toFixed(1)} MB`))) {
  await measure(step);
  if (step.name === "learn all leaders")
    facts.push(`heap ${(heapMb() - emptyMb).toFixed(0)} MB`, `${broker.replicas.size - 1} replicas on this broker`);
}
console.log(facts.join(", "));
await broker.reconciler.stop();
