import { type Mutant, mutantsOf } from "../../../simulation/mutants/mutant.ts";

const mutant = mutantsOf("rocketmq");

const LEASES = "core/broker/queues/dispatch/group-leases.ts";
const WATCH = "core/broker/queues/receipts/deadline-watch.ts";
const RECORD = "protocols/rocketmq/listener/message-record.ts";
const RECALL = "protocols/rocketmq/listener/recall.ts";
const RECEIVE = "protocols/rocketmq/listener/consume/receive.ts";
const SETTLE = "protocols/rocketmq/listener/consume/settle.ts";
const RENEWER = "protocols/rocketmq/listener/consume/renewer.ts";

/** Mistakes in the listener, and in the deadlines of leases. */
export const rocketmqMutants: readonly Mutant[] = [
  mutant("a receipt is issued before its lease is committed", [
    LEASES,
    "draft.mustWait = true;",
    "draft.mustWait = false;",
  ]),
  mutant("a new leader does not watch inherited deadlines", [LEASES, "this.deadlines.inherit(id, deadlines);", ";"]),
  mutant("a new leader ends inherited deadlines after the grace period", [WATCH, "forMs + GRACE_MS", "GRACE_MS"]),
  mutant("a new leader forgets changed deadlines", [WATCH, "Object.entries(deadlines.changed)", "[]"]),
  mutant("a changed deadline applies to the whole lease", [
    WATCH,
    "lease.changed.set(offset, end);",
    "lease.common = end;",
  ]),
  mutant("a snapshot lacks the deadlines of leases", [
    "core/broker/queues/state/lease.ts",
    "deadlines, ...jobs",
    "...jobs",
  ]),
  mutant("a repeated receive leaves the lease of its lost answer", [RECEIVE, "if (!attemptId)", "if (true)"]),
  mutant("the messages of a push consumer are not renewed", [
    RENEWER,
    "await setDeadline(consumeLimits.renewedMs)",
    "[]",
  ]),
  mutant(
    "the messages of a dead push consumer are renewed",
    [RENEWER, "live.has(held.worker)", "true"],
    [RENEWER, "if (isClosed ||", "if ("],
  ),
  mutant("a failed receipt is answered with OK", [SETTLE, "return statusOf(outcome);", "return OK;"]),
  mutant("a forwarded message is dropped", [SETTLE, 'outcome: "deadLetter"', 'outcome: "done"']),
  mutant("every delivery is the first attempt", [RECEIVE, "lease.earlierAttempts[at]", "0"]),
  mutant("a receive ignores its filter", [RECEIVE, "filterOf(request.filterExpression)", "undefined"]),
  mutant("a message group is not the key", [RECORD, "key: Buffer.from(messageGroup),", ""]),
  mutant("a delivery time is rounded down to seconds", [
    RECORD,
    "recallableJob(messageId, deliverAtMs,",
    "recallableJob(messageId, deliverAtMs - (deliverAtMs % 1000),",
  ]),
  mutant("a recall goes to the first partition", [RECALL, "Number(partition)", "0"]),
  mutant("a producer is never asked about orphans", [
    "protocols/rocketmq/listener/telemetry.ts",
    "detachFormer();",
    "detachProducer();",
  ]),
  mutant("a recall is confirmed but not written", [RECALL, "await write(", "[] ?? write("]),
];
