import { setTimeout as sleep } from "node:timers/promises";
import type { SeededRandom } from "../core/consensus/seeded-random.ts";
import type { Fault } from "./fault.ts";

const ONE_IN = 3;
const BACK_MS = 12_000;
const APART_MS_MAX = 2_000;

/** Chooses a random fault or, one time in three, two overlapping ones. */
export function pickFault(faults: readonly Fault[], random: SeededRandom): Fault | undefined {
  const one = random.pick(faults);
  if (one === undefined || one.isAlone || !random.oneIn(ONE_IN)) return one;
  // The second fault must leave a quorum when it is alone, and two faults must not both damage a disk.
  const second = random.pick(
    faults.filter(({ servedMs, isAlone, damages }) => servedMs !== undefined && !isAlone && !(damages && one.damages)),
  );
  return second === undefined || one.servedMs === undefined ? one : doubleFault(one, second);
}

/** Combines two faults of different brokers. Together they may take away a quorum, so there is no `servedMs`. */
function doubleFault(first: Fault, second: Fault): Fault {
  return {
    name: `${first.name} + ${second.name}`,
    lastsMs: (first.lastsMs + second.lastsMs) / 2,
    backMs: BACK_MS,
    async start({ cluster, victim, random }) {
      const other = random.pick(cluster.others(victim)) ?? victim;
      const healFirst = await first.start({ cluster, victim, random });
      await sleep(random.below(APART_MS_MAX));
      const healSecond = await second.start({ cluster, victim: other, random });
      return async () => {
        // Both at the same time, because a broker may need the other one to start.
        await Promise.all([healFirst(), healSecond()]);
      };
    },
  };
}
