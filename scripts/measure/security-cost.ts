import type { BenchResult } from "../../src/cli/bench/result.js";
import { median, printFigure } from "./figures.js";
import { type Protection, runQuire, type SecuredCluster, withSecuredCluster } from "./secured-cluster.js";

const ROUNDS = 5;
const PROTECTIONS: readonly Protection[] = ["none", "tls", "logins"];
const THROUGHPUT = ["end-to-end", "--record-bytes", "1KiB", "--warm-up", "5s", "--duration", "6s"];
const ONE_AT_A_TIME = ["produce", "--record-bytes", "1KiB", "--partitions", "1", "--under-way", "1", "--warm-up", "5s", "--duration", "3s"];

interface Run {
  readonly megabytesPerSecond: number;
  readonly p50Ms: number;
}

/** Measures what TLS costs, and what logins and rules cost in addition. The three kinds of cluster take turns, and each figure compares those of one round. */
export async function measureSecurityCost(): Promise<void> {
  const rounds: Record<Protection, Run>[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const runs: Partial<Record<Protection, Run>> = {};
    for (const protection of round % 2 === 0 ? PROTECTIONS : [...PROTECTIONS].reverse()) {
      runs[protection] = await withSecuredCluster(protection, (secured) => runLoads(protection, secured));
    }
    rounds.push(runs as Record<Protection, Run>);
  }
  const print = (what: string, of: (runs: Record<Protection, Run>) => number): void => {
    const values = rounds.map(of);
    printFigure(what, `${median(values).toFixed(2)} (median of ${values.map((value) => value.toFixed(2)).join(", ")})`);
  };
  print("no security: MB/s end to end at 1 KiB", ({ none }) => none.megabytesPerSecond);
  print("TLS: share of that", ({ none, tls }) => tls.megabytesPerSecond / none.megabytesPerSecond);
  print("logins and 1,000 rules: share of that with TLS", ({ tls, logins }) => logins.megabytesPerSecond / tls.megabytesPerSecond);
  print("no security: p50 of one record at a time, ms", ({ none }) => none.p50Ms);
  print("TLS: added to that, ms", ({ none, tls }) => tls.p50Ms - none.p50Ms);
  print("logins and 1,000 rules: added to that with TLS, ms", ({ tls, logins }) => logins.p50Ms - tls.p50Ms);
}

async function runLoads(protection: Protection, secured: SecuredCluster): Promise<Run> {
  const variables = {
    QUIRE_BROKERS: secured.cluster.addresses.join(","),
    ...(protection !== "none" && { QUIRE_CA_FILE: secured.caFile }),
    ...(protection === "logins" && { QUIRE_TOKEN: await createRestrictedUser(secured) }),
  };
  const bench = async (args: readonly string[]) => {
    const { phases } = JSON.parse(await runQuire(["bench", ...args, "--json"], variables)) as BenchResult;
    return phases.find(({ name }) => name === "measured");
  };
  return {
    megabytesPerSecond: (await bench(THROUGHPUT))?.consumed?.megabytesPerSecond ?? Number.NaN,
    p50Ms: (await bench(ONE_AT_A_TIME))?.acknowledgementMs?.p50 ?? Number.NaN,
  };
}

/** Returns the token of a user who is no administrator, so that rules decide each of its batches. */
async function createRestrictedUser({ admin: { security } }: SecuredCluster): Promise<string> {
  const principal = "user:bench";
  await security.createUser("bench");
  const denials = Array.from({ length: 997 }, (_, at) => ({ principal, deny: true, operation: "all", resource: "topic", name: `other-${at}*` }) as const);
  const all = (["topic", "group", "cluster"] as const).map(
    (resource) => ({ principal, deny: false, operation: "all", resource, name: resource === "cluster" ? "" : "*" }) as const,
  );
  await security.changeRules({ add: [...denials, ...all] });
  return (await security.createToken({ user: "bench" })).secret;
}
