import { after } from "node:test";
import { systemClock } from "../../../src/base/system-ports.ts";
import { wallTime } from "../../support/wall-time.ts";
import { logContract } from "./log-contract.ts";
import { MemoryLog } from "./memory-log.ts";

const logs: MemoryLog[] = [];
after(() => Promise.all(logs.map((log) => log.close())));

logContract("memory log", async (callbacks, settings) => {
  let nowMs = 1_000_000;
  const log = new MemoryLog({ clock: systemClock, time: wallTime({ wallMs: () => nowMs }), settings, callbacks });
  logs.push(log);
  return {
    log,
    advance: (ms) => {
      nowMs += ms;
    },
  };
});
