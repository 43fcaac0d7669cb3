import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";

const DISTANCE = 100;
const BROKERS = 3;

/**
 * Returns a free value for `--port-base` of `quire dev`. Its ports for HTTP are lower by 100, and those for brokers
 * higher by 100. The port of its console is the one below those for HTTP.
 */
export async function freePortBase(): Promise<number> {
  const [first = 0] = await freePorts(1 + 2 * DISTANCE + BROKERS);
  return first + 1 + DISTANCE;
}
