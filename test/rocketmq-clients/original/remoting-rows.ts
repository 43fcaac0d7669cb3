/** The differences in the Remoting protocol. */
import { isDeepStrictEqual } from "node:util";
import { are, at, endsWith, type Found, factsOf, type Row } from "./row.ts";

const isCode = (found: Found): boolean => endsWith(found, "code") && !found.field.includes("status");
const topicOf = ({ step }: Found): string => ("topic" in step ? step.topic : "");
const hasBadName = (found: Found): boolean => ["invalid", "overlong"].includes(topicOf(found));
const isCommitted = ({ field }: Found): boolean => field === "committed.code" || field === "committed.fields.offset";

/** Whether both pulls have found messages, and the consumer gets the same ones if it goes on. */
const areDividedDifferently = ({ step, answers: { original, quire } }: Found): boolean =>
  step.kind === "pull" &&
  [original, quire].every((answer) => at(answer, "code") === 0) &&
  isDeepStrictEqual(at(original, "toEnd"), at(quire, "toEnd"));

const isOfRefusal = ({ field, answers }: Found): boolean =>
  /fields\.(MSG_REGION|TRACE_ON)$/.test(field) && at(answers.quire, field.replace(/fields\.\w+$/, "code")) !== 0;

function locksMissingQueue({ field, original, quire, answers }: Found): boolean {
  const exists = (queue: unknown): boolean => Number(at(queue, "queueId")) < Number(at(answers.quire, "queues"));
  return field === "body.lockOKMQSet" && Array.isArray(original) && isDeepStrictEqual(original.filter(exists), quire);
}

export const REMOTING_ROWS = {
  frames: {
    area: "Remoting",
    inQuire:
      "The broker states the version 5.3.3, answers a binary header with a binary one, and does not offer version 2 of " +
      "the heartbeat.",
    reason: "Clients read both forms. With complete heartbeats, any broker can take over a client.",
    covers: (found) =>
      (endsWith(found, "version") && are(found, 515, 479)) ||
      (endsWith(found, "isBinary") && are(found, false, true)) ||
      (/^fields\.IS_(SUB_CHANGE|SUPPORT_HEART_BEAT_V2)$/.test(found.field) && found.quire === undefined),
  },
  unsupported: {
    area: "Remoting",
    inQuire: "POP consumers, filter classes, queries by key or id, and the requests of `mqadmin` are refused.",
    reason: "gRPC consumers, `quire consume` and the command `quire` take their place.",
  },
  codes: {
    area: "Remoting errors",
    inQuire:
      "An invalid name, a missing field or a missing queue gets code 29, and a malformed delay gets 13. RocketMQ " +
      "reports a system error or a missing topic, or treats the queue as empty and locks it. A refusal has no " +
      "fields. Of two mistakes, either may be named.",
    reason: "The remark names the mistake, and producers do not retry.",
    covers: (found) => {
      const { step, original, quire } = found;
      const asksForNoQueue = ["lookUp", "search"].includes(step.kind) && factsOf(found).hasQueue === false;
      if (asksForNoQueue) return at(found.answers.quire, "code") !== 0;
      if (step.kind === "lock") return locksMissingQueue(found);
      if (!isCode(found)) return quire === undefined && isOfRefusal(found);
      if (step.kind === "send" && step.delay?.when === "garbage") return original !== 0 && quire === 13;
      if (step.kind === "send" && step.delay?.when === "beyond" && are(found, 29, 13))
        return step.delay.property !== "DELAY" && step.queueId > 0;
      if (step.kind === "updateOffset" && step.offset < 0) return are(found, 17, 29);
      // Oversized properties are reported before a bad name or queue.
      if (step.kind === "send" && step.message.padding === 32_768) return are(found, 29, 13) || are(found, 17, 13);
      return quire === 29 && (step.kind === "bare" || hasBadName(found));
    },
  },
  acceptedSends: {
    area: "Remoting sends",
    inQuire: "A body may be empty, a delay may last 366 days, and a name may have 249 characters.",
    reason: "These are the limits of Quire's records, jobs and topics.",
    covers: (found) =>
      found.step.kind === "send" && found.step.message.bytes === 0 && found.field === "code" && found.original === 1,
    diverges: true,
  },
  repetitions: {
    area: "Remoting sends",
    inQuire:
      "The prompt repetition of a delayed send, of a transactional send or of a request for a retry is stored once.",
    reason: "Clients repeat a request whose answer was lost.",
  },
  replies: {
    area: "Replies",
    inQuire:
      "A reply is not stored, and its requester does not confirm it. Its send succeeds even if nobody waits any more.",
    reason:
      "After RocketMQ's error, the consumer handles the request again, although no attempt can reach the requester.",
    covers: (found) =>
      (found.field === "pushed.flag" && are(found, 0, 2)) ||
      (found.field === "reply.code" && are(found, 1, 0) && at(found.answers.original, "pushed") === undefined),
  },
  pullSize: {
    area: "Pulls",
    inQuire:
      "A pull may return fewer messages than exist, or up to 256 instead of 32. Its next offset may pass filtered ones.",
    reason: "Records are read in batches, often from another broker. The next pull continues without a gap.",
    covers: (found) => ["messages", "fields.nextBeginOffset"].includes(found.field) && areDividedDifferently(found),
  },
  pullEnd: {
    area: "Pulls",
    inQuire:
      "The `maxOffset` of a pull may be that of an earlier read. A pull that does not wait checks it on reaching it.",
    reason: "A pull that is answered from memory need not ask the queue's leader.",
    covers: ({ step, field, original, quire, answers }) =>
      step.kind === "pull" &&
      field === "fields.maxOffset" &&
      Number(at(answers.quire, "fields.nextBeginOffset")) < Number(quire) &&
      Number(quire) < Number(original) &&
      isDeepStrictEqual(at(answers.original, "toEnd"), at(answers.quire, "toEnd")),
  },
  pullFilter: {
    area: "Pulls",
    inQuire:
      "Each consumer has its own filter, and retries are not filtered. A pull whose tag filter no heartbeat has told yet " +
      "gets all messages.",
    reason: "Clients check tags again, and a skipped message never returns.",
    covers: (found) =>
      found.step.kind === "pull" &&
      found.step.filterIn === "nowhere" &&
      found.step.filter.type === "TAG" &&
      found.field === "code" &&
      found.original === 24,
    diverges: true,
  },
  pullBeyondEnd: {
    area: "Pulls",
    inQuire: "A consumer whose offset lies beyond the end restarts at 0 if that offset exists, not at the end.",
    reason: "The topic was probably created again, and the consumer has not seen its messages.",
    covers: (found) =>
      found.field === "fields.nextBeginOffset" &&
      at(found.answers.quire, "code") === 21 &&
      are(found, String(factsOf(found).end), "0"),
  },
  gaps: {
    area: "Offsets",
    inQuire: "Compaction, recalls and aborted transactions leave gaps in the offsets of a queue.",
    reason: "They are the offsets of a partition. A delayed message or a retry is appended in a transaction.",
    covers: ({ step, field, original, quire }) => {
      const isDelayed =
        ["sendBack", "sendToRetry", "recall"].includes(step.kind) ||
        (step.kind === "send" && step.delay?.when === "soon");
      return isDelayed && field === "messages.queueOffset" && Number(quire) > Number(original);
    },
    diverges: true,
  },
  emptyQueueStart: {
    area: "Offsets",
    inQuire:
      "A new group starts an empty queue at 0, whereas RocketMQ lets the client ask for the end. The first query of " +
      "a push consumer with `CONSUME_FROM_LAST_OFFSET` stores the start in all queues.",
    reason: "The consumer would miss a message that arrives between its two requests.",
    covers: (found) =>
      found.step.kind === "queryOffset" &&
      (found.step.setZeroIfNotFound === false ? factsOf(found).storesStart === true : factsOf(found).end === 0) &&
      ((found.field === "code" && are(found, 22, 0)) ||
        (found.field === "fields.offset" && are(found, undefined, "0"))),
  },
  startAtTime: {
    area: "Offsets",
    inQuire: "`CONSUME_FROM_TIMESTAMP` always starts at its time. RocketMQ reads a young queue from its beginning.",
    reason: "A consumer that names a time wants to begin there.",
    covers: (found) =>
      found.step.kind === "queryOffset" &&
      factsOf(found).startsAtTime === true &&
      ((found.field === "code" && are(found, 0, 22)) ||
        (found.field === "fields.offset" && are(found, "0", undefined))),
  },
  storedOffsets: {
    area: "Offsets",
    inQuire:
      "The offset in a pull, or from an orderly consumer, never moves a group back. Only the owner of a lock stores " +
      "offsets for its queue. An offset outside its queue is refused.",
    reason: "A late request of a former owner would otherwise make the group repeat or skip messages.",
    covers: (found) => {
      const { step, field, original, quire, answers } = found;
      const { hasLocked = false, hasQueue, end = 0 } = factsOf(found);
      const isBack = field === "committed.fields.offset" && Number(original) < Number(quire);
      if (step.kind === "pull") return isCommitted(found) && (isBack || hasLocked || at(answers.quire, "code") === 21);
      if (step.kind !== "updateOffset") return false;
      const isRefused =
        field === "code" && are(found, 0, 29) && (step.offset < 0 || step.offset > end || !hasQueue || hasLocked);
      return isRefused || (isBack && hasLocked);
    },
    diverges: true,
  },
} satisfies Record<string, Row>;
