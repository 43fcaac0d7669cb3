interface BugSeeds {
  readonly bug: string;
  readonly seeds: readonly number[];
}

/**
 * Seeds that once found a bug, for `npm run sim -- --seeds found`. A seed draws another run whenever the code that
 * draws changes, so these no longer repeat the runs that failed. They are a fixed sample that each change must pass.
 */
const IN_QUIRE: readonly BugSeeds[] = [
  { bug: "three passing read errors halted a partition for good", seeds: [200, 220] },
  { bug: "a log that had lost its newest segment was in no doubt", seeds: [206, 218, 221, 328, 329, 349] },
  { bug: "recovery trusted pages that a failed sync had not written", seeds: [415] },
  { bug: "a log without its checkpoint guessed where it began", seeds: [2105] },
  { bug: "a crash during the reset of a lost log left it without a snapshot", seeds: [2084, 2198, 5086] },
  { bug: "a broker that started on a full disk did not notice free space later", seeds: [536] },
  { bug: "a replica with a torn log stayed in doubt when only W and R differed", seeds: [12] },
  { bug: "a coordinator whose metadata was lost took all partitions from its members", seeds: [54] },
  { bug: "a new coordinator counted members as silent while it was starting", seeds: [7] },
  { bug: "a group that begins at the latest offset did not commit after a trim", seeds: [40009] },
  { bug: "an assertion failed after two disks were restored from old copies", seeds: [70116] },
  { bug: "a coordinator kept assigning partitions of a deleted group", seeds: [1357914719] },
  { bug: "a snapshot from a leader that had lost records replaced them, and an assertion failed", seeds: [1938856617] },
  { bug: "with --amqp: a close-ok hid that the last acks of a channel were lost", seeds: [5] },
];

const IN_THE_SIMULATION: readonly BugSeeds[] = [
  { bug: "a process that was to die at a later call died after the faults had ended", seeds: [101] },
  { bug: "a checker learned of events in the wrong order", seeds: [4, 9, 102] },
  { bug: "a halted partition was not recognised", seeds: [2, 5] },
  { bug: "the load filled all disks for good", seeds: [10, 25] },
  { bug: "more disks were damaged than a replica set can lose", seeds: [126, 237, 600010] },
  { bug: "a connection to a paused process never failed", seeds: [50170, 50238, 50314] },
  { bug: "a checker took allowed deliveries of consumer groups for anomalies", seeds: [40271, 40624, 52029, 52050] },
  { bug: "a checker forgot what a wiped replica had acknowledged", seeds: [30996] },
  { bug: "with --amqp: the topic of a queue needed a final read after retention had trimmed it", seeds: [6] },
];

/** Their bugs were not recorded. */
const UNKNOWN: readonly number[] = [106, 112, 222, 308, 311, 323, 434];

export const BUG_SEEDS: readonly number[] = [
  ...[...IN_QUIRE, ...IN_THE_SIMULATION].flatMap(({ seeds }) => seeds),
  ...UNKNOWN,
];
