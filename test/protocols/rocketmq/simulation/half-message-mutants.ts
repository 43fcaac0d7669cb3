import { leftTo, type Mutant, mutantsOf } from "../../../simulation/mutants/mutant.ts";

const mutant = mutantsOf("transactions");

const LEADER = "protocols/rocketmq/state/half-leader.ts";
const STATE = "protocols/rocketmq/state/half-state.ts";
const LOCAL = "protocols/rocketmq/state/local-half-messages.ts";
const ROUTING = "protocols/rocketmq/service/half-messages.ts";
const PRODUCERS = "protocols/rocketmq/service/live-producers.ts";

const byTest: Record<string, readonly Mutant[]> = {
  "test/protocols/rocketmq/state/half-leader.test.ts": [
    mutant("concurrent commits append a half message twice", [LEADER, "this.#deciding.get(transactionId) ?? ", ""]),
    mutant("a half message is decided before earlier terms are applied", [
      LOCAL,
      "partitions.serving(at).replica",
      "partitions.leading(at).replica",
    ]),
    mutant("a half message is decided by the leader of an ended term", [
      LEADER,
      "this.#leadership.propose(",
      "this.replica.propose(",
    ]),
    mutant("a contrary decision about a half message succeeds", [LEADER, "actual === outcome", "actual !== undefined"]),
    mutant("a late repetition revives a decided half message", [STATE, " || this.outcomes.has(transactionId)", ""]),
    mutant("a delayed send revives a forgotten half message", [LEADER, "ageMs > halfLimits.rememberedMsMin", "false"]),
    mutant("a replaced leader denies a half message", [LEADER, "!this.state.knows(transactionId)", "false"]),
    mutant("any user decides a half message", [LEADER, "!belongsTo(message, user)", "false"]),
    mutant("a half message is checked for ever", [STATE, "checks: checks + 1", "checks"]),
    mutant("proposed half messages exceed the limit of a partition", [LEADER, " + storing.count", ""]),
    mutant("half messages exceed the limit of a broker", [LOCAL, "this.#bytes + bytes > limit", "false"]),
    mutant("a snapshot lacks the outcomes of half messages", [STATE, "[...this.outcomes]", "[]"]),
  ],
  "test/protocols/rocketmq/service/live-producers.test.ts": [
    mutant("another user is asked about a half message", [PRODUCERS, "belongsTo(sender, userOf(call))", "true"]),
    mutant("a producer without permission is asked about a half message", [PRODUCERS, "!== false", "!== null"]),
  ],
  "test/protocols/rocketmq/listener/transactions.test.ts": [
    mutant("added partitions double a repeated half message", [ROUTING, "info.originalPartitions ?? ", ""]),
    mutant("equal ids merge different half messages", [ROUTING, 'record.value ?? ""', '""']),
    mutant("only one producer is ever asked about a half message", [
      "protocols/rocketmq/service/ask-producers.ts",
      "message.checks + tries",
      "tries",
    ]),
  ],
  "test/protocols/rocketmq/scenarios/half-messages.slow.test.ts": [
    mutant(
      "a half message is appended and removed in two entries",
      [
        LEADER,
        "recordIndex: encodeHalfIndex(transactionId), body });",
        'body }); await this.#write({ kind: "discard", transactionId, nowMs, outcome: "committed" });',
      ],
      [STATE, '["discarded", ', '[step.outcome ?? "discarded", '],
    ),
    mutant("a new leader does not check half messages", [LOCAL, "this.#leaderChanged(id);", ";"]),
  ],
  "test/protocols/rocketmq/tools/backup.slow.test.ts": [
    mutant("a backup loses a half message that is committed after the capture", [
      "protocols/rocketmq/state/half-captures.ts",
      "{ messages, expire }",
      "{ get messages() { return [...findState(replica, HalfState).messages.values()]; }, expire }",
    ]),
    mutant(
      "a repeated restore revives half messages",
      [STATE, "step.page !== this.restoredPages", "false"],
      [LEADER, "page === next", "true"],
    ),
    mutant("a restore to a time doubles half messages", [
      "tools/backup/restore-point.ts",
      ", halfMessages: partition.halfMessages",
      "",
    ]),
  ],
};

export const halfMessageMutants: readonly Mutant[] = Object.entries(byTest).flatMap(([test, mutants]) =>
  mutants.map((each) => leftTo(test, each)),
);
