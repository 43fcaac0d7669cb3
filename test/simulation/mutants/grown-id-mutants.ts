import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("growth");

const QUEUES = "core/broker/queues";
const IDS = `${QUEUES}/ids/batch-ids.ts`;
const DESCRIBE = `${QUEUES}/ids/describe-ids.ts`;
const INHERITED = `${QUEUES}/ids/inherited-jobs.ts`;
const INTAKE = `${QUEUES}/leader/job-intake.ts`;
const QUESTIONS = "core/broker/write/id-questions.ts";
const FIND = "server/routing/queues/results/find-jobs.ts";

/** Breaks the rules about growth in src/core/broker/queues/ids/README.md. */
export const grownIdMutants: readonly Mutant[] = [
  mutant("only the parent is asked about job ids", [
    `${QUEUES}/ids/ancestor-ids.ts`,
    "ancestorsOf(topic, this.#partition.partition)",
    "ancestorsOf(topic, this.#partition.partition).slice(0, 1)",
  ]),
  mutant("an unconfirmed leader describes job ids", [DESCRIBE, "await confirmLeader({ partition: led });", ""]),
  mutant("an ancestor's record holds its unique id before the filter", [DESCRIBE, "if (passes)", "if (true)"]),
  mutant("a unique job is judged by other groups than the ancestor's", [INHERITED, "isAlike ||", "true ||"]),
  mutant("a batch overtakes one that waits for an ancestor", [QUESTIONS, "this.#waitlists.has(request)", "false"]),
  mutant("a transaction's lock ends at the fence", [IDS, "inherited?.owners ?? []", "[]"]),
  mutant("a replacement is answered before its ancestor knows it", [
    QUESTIONS,
    "led.state.idEffects.firstOwed >= end",
    "true",
  ]),
  mutant("a replacement runs before its ancestor knows it", [
    `${QUEUES}/ids/offered-offset.ts`,
    "state.idEffects.firstOwed",
    "Infinity",
  ]),
  mutant("a job is delivered while a descendant replaces it", [
    INTAKE,
    "async replace(offsets) {",
    "async replace(offsets) { queueMicrotask(() => this.#replacing.clear());",
  ]),
  mutant("an ancestor's job holds its id after its replacement", [
    INHERITED,
    "!this.#hasReplaced(partition, offset)",
    "true",
  ]),
  mutant("an ancestor's job holds its id while its replacement is proposed", [IDS, "isReplacing(previous)", "false"]),
  mutant("a parent describes ids while it owes replacements", [DESCRIBE, "state.idEffects.firstOwed < fence", "false"]),
  mutant("a wait by id ends at the fence", [FIND, "successorsOf(topic, job, jobs[at]?.jobId)", "[]"]),
  mutant("a cancellation by id also hits the job before the fence", [FIND, "older.add(candidate.partition);", ""]),
].map((each) => leftTo("test/simulation/scenarios/grown-job-ids.slow.test.ts", each));
