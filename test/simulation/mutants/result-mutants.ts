import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("queues");

const STORE = "core/broker/queues/results/finished-store.ts";
const FIND = "core/broker/queues/results/find-jobs.ts";
const DISPATCHER = "core/broker/queues/dispatch/dispatcher.ts";

const inState: readonly Mutant[] = [
  mutant("results: a refused success stores its result", [
    "core/broker/queues/results/note-results.ts",
    "if (!isAccepted)",
    "if (false)",
  ]),
  mutant("results: a snapshot lacks the finished jobs", [
    STORE,
    "writer.sharedBytes(page.bytes)",
    "writer.bytes(Buffer.alloc(0))",
  ]),
  mutant("results: an outdated setting drops them", [STORE, "version < this.#keeping.version", "false"]),
  mutant("results: a group has no bound", [STORE, "this.#bytes > this.#keeping.bytes", "false"]),
  mutant("results: a partition has no bound", [STORE, "this.#owner.pageFilled();", ";"]),
  mutant("results: stack traces have no bound", [
    "core/broker/queues/results/job-stacks.ts",
    "this.#bytes <= resultLimits.stacksBytes",
    "true",
  ]),
  mutant("results: a repeated import adds its jobs again", [STORE, "isNews(job, this.get(job.offset))", "true"]),
  mutant("results: a replaced leader denies a job", [FIND, "await confirmLeader(dispatcher);", ""]),
];

const inLookups: readonly Mutant[] = [
  mutant("results: a transaction loses them", [
    "core/broker/queues/state/queue-state.ts",
    'ending === "done" && reported',
    "false",
  ]),
  mutant("results: an id stays with its replaced job", [FIND, 'job.outcome === "cancelled"', "false"]),
];

const inWaits: readonly Mutant[] = [
  mutant("results: a job gets that of its neighbour", [STORE, "job.position = at;", ""]),
  mutant("results: the end of a job wakes no wait", [DISPATCHER, "this.results.finished(offset);", ""]),
];

/** Mistakes in results and lookups of jobs. */
export const resultMutants: readonly Mutant[] = [
  ...inState.map((each) => leftTo("test/core/broker/queues/results/finished-store.test.ts", each)),
  ...inLookups.map((each) => leftTo("test/client/queue/job-lookup.slow.test.ts", each)),
  ...inWaits.map((each) => leftTo("test/simulation/scenarios/job-results.slow.test.ts", each)),
];
