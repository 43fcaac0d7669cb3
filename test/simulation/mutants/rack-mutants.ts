import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("broker");
const SCENARIOS = "test/simulation/scenarios/racks.slow.test.ts";
const inScenario = (name: string, file: string, find: string, replace = ""): Mutant =>
  leftTo(SCENARIOS, mutant(`racks: ${name}`, [`${file}.ts`, find, replace]));
const inConsensus = (name: string, file: string, find: string, replace = ""): Mutant =>
  leftTo("test/core/consensus/in-step.test.ts", mutant(`racks: ${name}`, [`core/consensus/${file}.ts`, find, replace]));

const CURSOR = "core/broker/read/cursor";
const FOLLOWER_READS = "core/broker/read/follower-reads";
const SERVED = "core/broker/partition/served-partitions";
const SUBSCRIPTION = "client/read/partition-subscription";

export const rackMutants: readonly Mutant[] = [
  leftTo(
    SCENARIOS,
    mutant(
      "racks: a follower serves records that are not committed",
      [
        `${CURSOR}.ts`,
        "return this.#at.uncommitted === true ?",
        "return !replica.serving ? replica.log.endOffset : this.#at.uncommitted === true ?",
      ],
      [
        `${CURSOR}.ts`,
        "? replica.commitIndex :",
        "? (replica.serving ? replica.commitIndex : replica.log.lastIndex) :",
      ],
    ),
  ),
  mutant("racks: a reader skips an offset when it leaves its follower", [
    `${SUBSCRIPTION}.ts`,
    "this.#near?.pause.failed(",
    "this.#position = atOffset(++this.#next); this.#near?.pause.failed(",
  ]),
  inScenario("a follower that lags serves", "core/consensus/state", "!following.isLagging &&"),
  inConsensus("a follower in doubt serves", "state", "&& doubt === undefined && following", "&& following"),
  inConsensus(
    "a follower serves while it installs a snapshot",
    "state",
    "undefined && following.installing === undefined",
    "undefined",
  ),
  inConsensus(
    "a follower serves although its link to the leader is broken",
    "state",
    "leader === null || following.isSuspect",
    "leader === null",
  ),
  inConsensus(
    "a follower forgets its lag when its readers leave",
    "replication",
    "progress.hadReaders",
    "progress.hasReaders",
  ),
  leftTo(
    "test/simulation/scenarios/rack-followers.slow.test.ts",
    mutant("racks: a leader refers to a follower in doubt", [`${FOLLOWER_READS}.ts`, "&& !progress.isInDoubt", ""]),
  ),
  inScenario("a follower without a leader serves", SERVED, "replica?.isInStep !== true", "replica === undefined"),
  inScenario("a follower without a controller serves", SERVED, "view.controller === undefined ||"),
  inScenario("a follower accepts an offset beyond its log", FOLLOWER_READS, "|| offset > replica.log.endOffset"),
  inScenario("a follower reports its own failure", CURSOR, "this.#at.rack !== undefined &&", "false &&"),
  inScenario("a follower that falls behind keeps its waiting reads", "core/replica/replica", "this.#wasRead = true;"),
  inScenario("commits wait for the next heartbeat", "core/consensus/replication", "!member.hasReaders &&"),
  inScenario("a reader stays with an old term", SUBSCRIPTION, "|| (leader?.term ?? 0) < this.#term"),
  inScenario("a table loads from a follower", "client/table/table-feed", "?.isPassConfirmed !== true", " === null"),
  inScenario(
    "a Kafka consumer is sent back at once",
    "protocols/kafka/listener/data/referrals",
    "clock.monotonicMs() < known.pause.untilMs",
    "false",
  ),
];
