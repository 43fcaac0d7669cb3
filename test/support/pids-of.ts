import { readFileSync } from "node:fs";
import type { BrokerProcess } from "../../src/tools/local-cluster/broker-process.ts";

/** Returns the ids of the processes that a machine has started for a broker. */
export function pidsOf({ logFile }: BrokerProcess, broker: number): number[] {
  const lines = readFileSync(logFile, "utf8").split("\n").slice(0, -1);
  return lines
    .map((line) => JSON.parse(line) as { broker?: number; pid?: number })
    .flatMap((line) => (line.broker === broker ? (line.pid ?? []) : []));
}
