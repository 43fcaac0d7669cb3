/** Measures what TLS costs, and what logins and rules cost in addition. The three kinds of cluster take turns, and each figure compares those of one round. */
import type { BenchResult } from "../../src/cli/bench/result.js";
import { connect, type Quire } from "../../src/client/index.js";
import { type Protection, runQuire, type SecuredCluster, withSecuredCluster } from "../../test/support/with-secured-cluster.js";
import { median, printRounds } from "./figures.js";

const PROTECTIONS: readonly Protection[] = ["none", "tls", "logins"];
const THROUGHPUT = { rounds: 5, bench: ["bench", "end-to-end", "--record-bytes", "1KiB", "--warm-up", "5s", "--duration", "6s", "--json"] };
/** The turns are short, because the speed of a machine can change by more than the measured difference within seconds. */
const LATENCY = { warmUpRounds: 50, rounds: 100, sendsPerTurn: 100 };
const VALUE = "x".repeat(1_024);

type Round = Record<Protection, number>;

export async function measureSecurityThroughput(): Promise<void> {
  const rounds = await inTurns(THROUGHPUT.rounds, (protection) => withSecuredCluster(protection, (secured) => megabytesPerSecond(protection, secured)));
  printRounds("no security: MB/s end to end at 1 KiB", rounds, ({ none }) => none);
  printRounds("TLS: share of that", rounds, ({ none, tls }) => tls / none);
  printRounds("logins and 1,000 rules: share of that with TLS", rounds, ({ tls, logins }) => logins / tls);
}

/** All three clusters run for the whole time. */
export async function measureSecurityLatency(): Promise<void> {
  const rounds = await withClient("none", (none) => withClient("tls", (tls) => withClient("logins", (logins) => sendInTurns({ none, tls, logins }))));
  printRounds("no security: p50 of one 1 KiB record at a time, ms", rounds, ({ none }) => none);
  printRounds("TLS: added to that, ms", rounds, ({ none, tls }) => tls - none);
  printRounds("logins and 1,000 rules: added to that with TLS, ms", rounds, ({ tls, logins }) => logins - tls);
}

async function inTurns(count: number, measure: (protection: Protection) => Promise<number>): Promise<Round[]> {
  const rounds: Round[] = [];
  while (rounds.length < count) {
    const round = { none: 0, tls: 0, logins: 0 };
    for (const protection of rounds.length % 2 === 0 ? PROTECTIONS : [...PROTECTIONS].reverse()) round[protection] = await measure(protection);
    rounds.push(round);
  }
  return rounds;
}

async function megabytesPerSecond(protection: Protection, secured: SecuredCluster): Promise<number> {
  const variables = {
    QUIRE_BROKERS: secured.cluster.addresses.join(","),
    ...(protection !== "none" && { QUIRE_CA_FILE: secured.caFile }),
    ...(protection === "logins" && { QUIRE_TOKEN: await createRestrictedUser(secured) }),
  };
  const { phases } = JSON.parse(await runQuire(THROUGHPUT.bench, variables)) as BenchResult;
  return phases.find(({ name }) => name === "measured")?.consumed?.megabytesPerSecond ?? Number.NaN;
}

function withClient<Result>(protection: Protection, run: (quire: Quire) => Promise<Result>): Promise<Result> {
  return withSecuredCluster(protection, async (secured) => {
    const quire = await connect({
      brokers: secured.cluster.addresses,
      ...(protection !== "none" && { tls: { caFile: secured.caFile } }),
      ...(protection === "logins" && { token: await createRestrictedUser(secured) }),
    });
    try {
      await quire.topic("load").create({ partitions: 1, replicas: 3 });
      return await run(quire);
    } finally {
      await quire.close();
    }
  });
}

async function sendInTurns(clients: Record<Protection, Quire>): Promise<Round[]> {
  const rounds = await inTurns(LATENCY.warmUpRounds + LATENCY.rounds, async (protection) => {
    const topic = clients[protection].topic<string>("load");
    const times: number[] = [];
    while (times.length < LATENCY.sendsPerTurn) {
      const beganMs = performance.now();
      await topic.send(VALUE);
      times.push(performance.now() - beganMs);
    }
    return median(times);
  });
  return rounds.slice(LATENCY.warmUpRounds);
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
