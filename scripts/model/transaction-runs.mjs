// The runs of test/model/Transactions.tla, with their bounds and expected results.

/**
 * @typedef {object} TransactionRun
 * @property {string} name
 * @property {boolean} holds whether TLC must find no violation; otherwise it must find one
 * @property {"Transactions"} module of test/model/
 * @property {number} producers number of consumer instances, each with a producer id
 * @property {number} transactions number of transactions of all producers together
 * @property {number} batches number of batches that a transaction writes to each output
 * @property {readonly string[]} outputs partitions that get batches; the partition "source" has the group's offset
 * @property {readonly string[]} strays partitions that get batches, but are not named in the commit
 * @property {boolean} hasFirstOffset whether holds have a `first_offset`
 * @property {readonly ("fence" | "forget")[]} faults what may happen to a producer at the coordinator
 * @property {boolean} checksLiveness
 * @property {readonly string[]} dropped rules that are left out
 * @property {string} [shows] the property that must be violated; the only one that is checked
 */

/** @type {Omit<TransactionRun, "name">} */
const usual = {
  holds: true,
  module: "Transactions",
  producers: 1,
  transactions: 2,
  batches: 1,
  outputs: ["a"],
  strays: [],
  hasFirstOffset: true,
  faults: ["fence", "forget"],
  checksLiveness: false,
  dropped: [],
};

/** @param {string} name @param {Partial<TransactionRun>} more @returns {TransactionRun} */
const run = (name, more) => ({ ...usual, ...more, name: `transactions, ${name}` });

/** @param {string} rule @param {string} shows @param {Partial<TransactionRun>} [more] */
const without = (rule, shows, more = {}) => run(`without "${rule}"`, { holds: false, dropped: [rule], shows, ...more });

/**
 * The check of `first_offset` prevents duplicates by itself, and would hide the rules that protect holds without one.
 */
const twoOwners = { producers: 2, hasFirstOffset: false };

const coordinatorRules = [
  without("a log entry before the abort after a timeout", "Atomicity"),
  without("a log entry before the abort of an unknown producer", "Atomicity"),
  without("an abort spares a committed transaction", "Atomicity"),
  without("all acknowledgements before completion", "Atomicity"),
  without("committing outlives the producer", "Atomicity"),
  without("decided epochs cannot commit", "Atomicity"),
  without("unknown producers cannot commit", "Atomicity"),
  without("fenced producers cannot commit", "FencedCommitsNothing"),
  without("commit answers for participants only", "NoAbortedRead", { strays: ["b"] }),
  without("the last committed epoch is remembered", "AnswersAreTrue"),
  without("older epochs have an unknown outcome", "AnswersAreTrue"),
  without("an unknown producer has an unknown outcome", "AnswersAreTrue"),
  without("aborts for forgotten producers", "NothingStaysOpen", { transactions: 1, checksLiveness: true }),
  without("repeated commit markers", "CommitsTakeEffect", { transactions: 1, checksLiveness: true }),
];

const partitionRules = [
  without("questions of partitions", "NothingStaysOpen", { transactions: 1, checksLiveness: true }),
  without("markers are acknowledged through the log", "Atomicity"),
  without("a marker ends one epoch only", "Atomicity"),
  without("deduplication of batches", "AtMostOnce", { transactions: 1 }),
  without("sequences outlive the transaction", "AtMostOnce", { transactions: 1 }),
  without("batches of older epochs are refused", "AtMostOnce"),
  without("readers stop at an open transaction", "NoAbortedRead"),
  without("readers skip aborted batches", "NoAbortedRead"),
];

const offsetRules = [
  without("the first_offset check", "AtMostOnce"),
  without("one hold at a time", "AtMostOnce"),
  without("the generation check", "AtMostOnce", twoOwners),
  without("a claim waits for holds", "AtMostOnce", twoOwners),
  without("a commit marker ignores the generation", "AtMostOnce", { producers: 2 }),
  without("offsets never move back", "OffsetMatchesOutput", { hasFirstOffset: false }),
];

const clientRules = [
  without("batches are acknowledged before the commit", "Atomicity"),
  without("the hold is acknowledged before the commit", "AtMostOnce"),
  without("no repetition after an unknown outcome", "AtMostOnce", { hasFirstOffset: false }),
  without("the next record follows a commit", "OffsetMatchesOutput"),
];

const allRules = [
  run("liveness, 2 batches", { batches: 2, checksLiveness: true }),
  run("liveness, 2 consumers", { producers: 2, faults: [], checksLiveness: true }),
  run("3 epochs", { transactions: 3 }),
  run("2 outputs, 2 batches", { outputs: ["a", "b"], batches: 2, faults: ["forget"] }),
  run("output to the source, a partition that is not named", { outputs: ["source"], strays: ["b"] }),
  run("2 consumers, 2 transactions", { producers: 2 }),
  run("2 consumers, 2 transactions, no first_offset", twoOwners),
  run("2 consumers, 3 transactions", { producers: 2, transactions: 3, faults: [] }),
  run("2 consumers, 3 transactions, no first_offset", { ...twoOwners, transactions: 3, faults: [] }),
  run("2 consumers, first_offset instead of generations", {
    producers: 2,
    dropped: ["the generation check", "a claim waits for holds"],
  }),
];

/** @type {readonly TransactionRun[]} */
export const transactionRuns = [...coordinatorRules, ...partitionRules, ...offsetRules, ...clientRules, ...allRules];
