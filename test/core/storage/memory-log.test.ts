import { after } from "node:test";
import { systemClock } from "../../../src/base/system-ports.js";
import { wallTime } from "../../support/wall-time.js";
import { logContract } from "./log-contract.js";
import { MemoryLog } from "./memory-log.js";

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
