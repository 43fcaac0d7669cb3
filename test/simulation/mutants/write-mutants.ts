import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("streams");
const foundBy =
  (tests: string) =>
  (name: string, file: string, find: string, replace: string): Mutant =>
    leftTo(tests, mutant(`write: ${name}`, [file, find, replace]));
const inSlowScenario = foundBy("test/simulation/scenarios/send.slow.test.ts");
const inScenario = foundBy("test/simulation/scenarios/send.test.ts");
const inEdge = foundBy("test/api/send-stream.test.ts");
const inUnit = foundBy("test/server/routing/streams/write.test.ts");
const inFencing = foundBy("test/server/routing/streams/write-fencing.test.ts");

const WRITE = "server/routing/streams/write.ts";
const QUEUE = "server/routing/streams/write/write-queue.ts";
const VERDICT = "server/routing/streams/write/verdict.ts";
const SEND = "api/send-stream.ts";

export const writeMutants: readonly Mutant[] = [
  inSlowScenario(
    "a batch without an answer is sent again in a new epoch",
    VERDICT,
    'error.wasSent ? "no answer" : "transient"',
    '"sequences"',
  ),
  inSlowScenario(
    "a batch on a broken stream counts as unsent",
    "api/relay/produce-relay.ts",
    "!this.#unsent.has(id)",
    "false",
  ),
  inSlowScenario(
    "a restarted broker has its former producer id",
    "server/routing/create-routing.ts",
    "producerIds.take(WRITER_OWNER)",
    "({ producerId: 1, epoch: 0, epochs: 99 })",
  ),
  inSlowScenario("an unknown outcome is reported as not written", QUEUE, "part.isSent ? this.#unknown() : ", ""),
  inEdge(
    "a stream ends before its responses when the broker stops",
    SEND,
    "this.#ending ??= reason;",
    "this.#stream.fail(reason);",
  ),
  inSlowScenario("a stream reads any number of requests", SEND, "&& hasRoom ", ""),
  inScenario(
    "a response overtakes an earlier one",
    SEND,
    "request.outcome = outcome;",
    "this.#unanswered.find((each) => !each.outcome).outcome = outcome;",
  ),
  inUnit("a refusal ends the doubt about an earlier attempt", VERDICT, 'isInDoubt ? "repeat" : "retry"', '"retry"'),
  inUnit(
    "a batch in doubt is written again after the partition forgot its producer",
    VERDICT,
    'isInDoubt ? "unknown" : "restart"',
    '"restart"',
  ),
  inUnit("a forgotten producer keeps its epoch", QUEUE, 'verdict === "restart"', "false"),
  inUnit(
    "the epoch continues after an unknown outcome",
    QUEUE,
    "this.#settle(part, unknown);\n        this.#epoch = undefined;",
    "this.#settle(part, unknown);",
  ),
  inFencing(
    "a new queue begins with the first epoch",
    "server/routing/streams/write/write-producer.ts",
    "identity.usedEpochs++",
    "0",
  ),
  inFencing("a new id follows an unknown outcome", QUEUE, "producer.newEpoch(this.#unfenced)", "producer.newEpoch()"),
  inFencing(
    "a queue with an unfenced batch is freed",
    "server/routing/streams/write/writer.ts",
    "queue.mayBeFreed",
    "queue.isEmpty",
  ),
  inUnit("ended calls leave any number of records behind", WRITE, "writer.isOverfull", "false"),
  inUnit("an ended call withdraws records that are sent", QUEUE, "if (!part.isSent)", "if (true)"),
  inUnit("a replaced leader has certainly not written its batch", QUEUE, "this.#batch.isInDoubt = true;", ""),
  inUnit("the answer to an abandoned attempt counts", QUEUE, "this.#attempt !== attempt", "false"),
  inUnit(
    "a second batch is sent while one is in flight",
    QUEUE,
    "this.#attempt === undefined)\n",
    "(this.#attempt = undefined) === undefined)\n",
  ),
  inUnit(
    "records for a deleted topic go to its successor",
    QUEUE,
    "const topic = view.partitionOf(this.#replicaSetId)?.topic;",
    "const topic = view.topic(this.#at.topic);",
  ),
  inUnit("a stream looks a topic up only once", WRITE, "{ ...call }", "call"),
  inUnit("one bad record fails the whole shared batch", VERDICT, 'isShared ? "split" : "refuse"', '"refuse"'),
  inUnit(
    "duplicates keep their positions in the shared batch",
    "server/routing/streams/write/shared-batch.ts",
    "duplicate.position - first",
    "duplicate.position",
  ),
  inUnit("queued records ignore the failure of their chain", QUEUE, "part.link?.isRefused() === true", "false"),
  inUnit(
    "a write overtakes one that waits",
    "server/routing/streams/write/write-waitlists.ts",
    "waitlist === undefined ? admit() : waitlist.end.then(admit)",
    "admit()",
  ),
  inUnit("permissions are not checked", WRITE, "awaitPermission, awaitTopic", "awaitTopic"),
  inUnit("quotas are not charged", WRITE, "[awaitQuota, ", "["),
  inUnit("a full queue does not hold back its writers", WRITE, "queued.some(({ queue }) => queue.isFull)", "false"),
  inUnit("one stalled partition may take all memory", QUEUE, " * FREE_SHARE", ""),
  inUnit("other producers take all freed memory of the leader", QUEUE, "full !== undefined", "false"),
  inUnit(
    "idle queues are kept",
    "server/routing/streams/write/writer.ts",
    "queue.mayBeFreed && !queue.wasUsed",
    "false",
  ),
];
