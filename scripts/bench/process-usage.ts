/** Reads the CPU time and the memory of any processes from Linux's `/proc`. Each figure is NaN on other systems. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { sumOf } from "../../src/base/algorithms/sum-of.ts";

/** The unit of CPU times in `/proc`. */
const TICK_US = 10_000;

const read = (path: string): string => (existsSync(path) ? readFileSync(path, "latin1") : "");

/** Returns the fields of `stat` after the name, which may contain spaces. */
const statOf = (pid: number): number[] => read(`/proc/${pid}/stat`).split(") ")[1]?.split(" ").map(Number) ?? [];

export const cpuUsOf = (pids: readonly number[]): number =>
  sumOf(pids.map(statOf), ({ 11: user = Number.NaN, 12: system = Number.NaN }) => TICK_US * (user + system));

export const childrenOf = (pids: readonly number[]): number[] =>
  (existsSync("/proc") ? readdirSync("/proc") : [])
    .map(Number)
    .filter((pid) => pid > 0 && pids.includes(statOf(pid)[1] ?? 0));

/** @param kind `VmRSS` is all resident memory, and `RssAnon` leaves out mapped files, such as the program itself */
export const memoryBytesOf = (pids: readonly number[], kind: "VmRSS" | "RssAnon"): number =>
  sumOf(pids, (pid) => 1_024 * Number(new RegExp(`^${kind}:\\s*(\\d+)`, "m").exec(read(`/proc/${pid}/status`))?.[1]));
