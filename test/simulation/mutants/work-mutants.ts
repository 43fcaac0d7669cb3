import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("streams");

const WORK = "server/routing/streams/work.ts";
const HELD = "server/routing/streams/work/held-jobs.ts";
const LINK = "server/routing/streams/work/work-link.ts";
const LINKS = "server/routing/streams/work/work-links.ts";
const ROOM = "server/routing/streams/work/work-links.ts";
const SETTLEMENTS = "server/routing/streams/work/settlements.ts";
const STREAM = "api/queues/job-stream.ts";

const FAULTS = "test/simulation/scenarios/job-stream-faults.slow.test.ts";
const SCENARIOS = "test/simulation/scenarios/job-stream.test.ts";
const FAKES = "test/server/routing/streams/work.test.ts";

const underFaults: readonly Mutant[] = [
  mutant("a relayed worker stays with a former leader's settlements", [
    SETTLEMENTS,
    "link !== this.#toLeader(settlement.partition)",
    "false",
  ]),
  mutant("a relayed worker's repeated result is reported as lost", [
    WORK,
    "isRepeat || mayBeRepeat ? own : NONE",
    "mayBeRepeat ? own : NONE",
  ]),
  mutant("a returning worker's repeated result is reported as lost", [
    WORK,
    "isRepeat || mayBeRepeat ? own : NONE",
    "isRepeat ? own : NONE",
  ]),
  mutant("a relayed worker keeps jobs that never arrived", [HELD, "if (unknown.length > 0)", "if (false)"]),
  mutant("a reminder releases the jobs that a relayed worker runs", [
    HELD,
    "(offset) => !this.has(jobs, offset)",
    "() => true",
  ]),
  mutant("a returning worker's jobs are released", [WORK, "taker.held ?? []", "[]"]),
  mutant("a broken link ends a relayed worker", [LINKS, "if (isFenced ||", "if (true ||"]),
];

const inScenarios: readonly Mutant[] = [
  mutant("the leases of a job stream are not renewed", [STREAM, "() => this.#renewUnlessBlocked(work)", "() => {}"]),
  mutant("a relayed worker's credit stays with idle leaders", [ROOM, "!isIdle ? 0 :", "!isIdle ? room :"]),
  mutant("a relayed worker takes jobs before all leaders have reported", [
    LINKS,
    "if (nowMs >= lookUntilMs)",
    "if (true)",
  ]),
  mutant("a broker that is cut off keeps its workers", [
    WORK,
    "isCutOff ? this.#cutOffMs + relayedWorkLimits.tickMs : 0",
    "0",
  ]),
  mutant("a relayed worker that has left keeps its jobs", [WORK, "of this.#held.running)", "of [])"]),
  mutant("a fenced relayed worker attaches again", [LINKS, "if (isFenced ||", "if ("]),
  mutant("a pong overtakes the jobs that use recalled credit", [
    "api/queues/work-stream.ts",
    "this.#stream.context.forwarded &&",
    "false &&",
  ]),
  mutant("a local pong overtakes the jobs that use recalled credit", [
    "server/routing/streams/work/local-channel.ts",
    "(this.#reserved > 0 &&",
    "(false &&",
  ]),
];

const withFakes: readonly Mutant[] = [
  mutant("recalled credit is given away before its leader has answered", [
    ROOM,
    "(rest, { claimed }) => rest - claimed",
    "(rest, claim) => rest - credits.get(claim)",
  ]),
  mutant("a relayed worker gets more jobs than its room", [WORK, " || lease.offsets.length > taker.room", ""]),
  mutant("a leader that does not deliver keeps a relayed worker's room", [LINKS, " && nowMs < link.overdueMs", ""]),
  mutant("a slow leader never gets more time", [LINK, "Math.max(2 * delayMs, patienceMsMin)", "patienceMsMin"]),
  mutant("a slow leader takes every turn", [LINKS, "!link.isResting(nowMs)", "true"]),
  mutant("a relayed worker ignores priorities", [LINKS, "waitingPriority === priority && ", ""]),
  mutant("a relayed worker gets a lease that was released", [WORK, "!this.#held.hasEndedUnreceived(lease) && ", ""]),
  mutant("a relayed worker gets a lease that may have ended", [WORK, " && link.isConfirmed(nowMs)", ""]),
  mutant("a relayed worker that does not renew keeps its credit", [
    WORK,
    " && nowMs < this.#renewedMs + taker.leaseMs",
    "",
  ]),
  mutant("a relayed worker keeps a job that no leader knows", [HELD, "if (lease.orphanedMs > leaseMs)", "if (false)"]),
  mutant("a lost job's repeated result is reported as accepted", [
    WORK,
    "repeated.filter((offset) => this.#held.has(jobs, offset))",
    "repeated",
  ]),
  mutant("a closed relayed worker fences its successor", [WORK, 'this.#phase === "detaching" ?', "false ?"]),
  mutant("a closed relayed worker releases its successor's jobs", [WORK, 'this.#phase !== "detaching"', "true"]),
  mutant("a relayed worker needs no permission", [WORK, "call.require(needed)", "undefined"]),
  mutant("a relayed worker outlasts its permission", [WORK, "(refusal) => this.#withdrawn(refusal)", "() => {}"]),
  mutant("a relayed worker's jobs count for no quota", [
    WORK,
    "this.#outflow.sent(lease.offsets.length, lease.records.length);",
    "",
  ]),
];

/** The mistakes of a worker that reaches all partitions through one broker. */
export const workMutants: readonly Mutant[] = [
  ...underFaults.map((each) => leftTo(FAULTS, each)),
  ...inScenarios.map((each) => leftTo(SCENARIOS, each)),
  ...withFakes.map((each) => leftTo(FAKES, each)),
];
