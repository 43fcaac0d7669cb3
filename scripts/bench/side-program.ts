/** The process of a `Side`. */
import { serveParent } from "../../src/tools/bench/workers/worker-process.ts";
import type { Turn } from "./scenario.ts";
import { SCENARIOS } from "./scenarios.ts";
import type { SideCalls } from "./side.ts";

let turn: Turn | undefined;

// The child programs are killed on "exit", which a signal alone does not cause.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));

serveParent<SideCalls>({
  async start({ scenario, peer, setup }) {
    const { load, peers } = SCENARIOS.get(scenario) ?? {};
    turn = await (peer === undefined ? load : peers?.[peer])?.(setup);
  },
  async turn(part) {
    if (turn === undefined) throw new Error("no load has started");
    return await turn(part);
  },
  exit: () => process.exit(0),
});
