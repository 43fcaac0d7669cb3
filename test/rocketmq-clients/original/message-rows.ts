/** The differences in messages and filters, which both protocols share. */
import { isDeepStrictEqual } from "node:util";
import { NO_INTEGER } from "./plan.ts";
import { adds, are, at, endsWith, type Found, lacks, messageOf, propertyOf, type Row } from "./row.ts";
import { BODY_BYTES_MAX } from "./settings.ts";
import type { When } from "./step.ts";

const DELAY = 3;
const COMPRESSION_FLAGS = 0x701;
const BOOKKEEPING = [
  ...["WAIT", "MAX_OFFSET", "REAL_TOPIC", "REAL_QID", "TIMER_OUT_MS", "TIMER_ENQUEUE_MS", "TIMER_DEQUEUE_MS"],
  ...["BORN_TIMESTAMP", "RECONSUME_TIME", "_SYS_MSG_PRIORITY_", "TRAN_PREPARED_QUEUE_OFFSET"],
  ...["1ST_POP_TIME", "ORIGIN_GROUP"],
];
const BROKER_PROPERTIES = ["CLUSTER", "MSG_REGION", "TRACE_ON"];

/** Only the proxy sets this property. */
const isFromGrpc = (found: Found): boolean => at(messageOf(found, "original"), "properties.BORN_TIMESTAMP") === "born";
const isOfWhen = (found: Found, when: When): boolean => at(messageOf(found, "quire"), "properties.when") === when;
const isDeadLetter = (found: Found): boolean =>
  at(messageOf(found, "quire"), "properties.quire-dead-letter-group") !== undefined;

/** Whether the messages that only Quire has selected are those with a value that is no whole number. */
function selectsNoInteger({ field, original, quire, step, parents }: Found): boolean {
  const filter = step.kind === "pull" ? step.filter : at(parents.quire, "filter");
  if (!/(toEnd|received)$/.test(field) || !Array.isArray(original) || !Array.isArray(quire)) return false;
  const numbersOf = (messages: readonly unknown[]): string =>
    messages.flatMap((each) => (at(each, "properties.amount") === NO_INTEGER ? [] : at(each, "properties.n"))).join();
  const readsAmount = String(at(filter, "expression")).includes("amount");
  return readsAmount && quire.length > original.length && numbersOf(quire) === numbersOf(original);
}

const filterOf = ({ step }: Found): string => ("filter" in step ? step.filter.expression : "");
/** The filters that only Quire can read, and the messages that they select. */
const OWN_SYNTAX = new Map<string, (properties: { readonly n?: string; readonly city?: string }) => boolean>([
  ["city LIKE 'O%'", ({ city = "" }) => city.startsWith("O")],
  ["city > 'A'", ({ city = "" }) => city > "A"],
  ["n IN (1, 2)", ({ n }) => n === "1" || n === "2"],
]);
const MALFORMED = ["n >", "city = Oslo'"];
const REFUSED_SYNTAX = ["Paid | Shipped", "||", "n = amount", "n + 1 > 2"];

export const MESSAGE_ROWS = {
  size: {
    area: "Size",
    inQuire: "The size limit of a topic counts the properties too, and applies after decompression.",
    reason: "It is the limit of the stored record, for all protocols.",
    covers: ({ step, field, quire }) => {
      const message = step.kind === "send" ? step.message : step.kind === "grpcSend" ? step.messages[0] : undefined;
      const isNearLimit = message !== undefined && message.bytes >= BODY_BYTES_MAX - 1_000;
      return isNearLimit && ((field === "code" && quire === 13) || (field === "status.code" && quire === 41_301));
    },
    diverges: true,
  },
  compression: {
    area: "Compression",
    inQuire: "A compressed body is delivered uncompressed.",
    reason: "Readers of other protocols need the plain value.",
    covers: (found) =>
      (endsWith(found, "sysFlag") && (Number(found.original) & ~COMPRESSION_FLAGS) === found.quire) ||
      (endsWith(found, "system.bodyEncoding") && are(found, 2, 1)),
  },
  bookkeeping: {
    area: "Properties",
    inQuire:
      "Messages lack `WAIT` and the properties of RocketMQ's own bookkeeping, such as `REAL_TOPIC`, `TIMER_OUT_MS` and " +
      "`RECONSUME_TIME`. A relative timer arrives as `TIMER_DELIVER_MS`, and a delay of 0 as none. A dead letter keeps its `DELAY`.",
    reason: "Every send waits for its quorum, and no message passes through RocketMQ's system topics.",
    covers: (found) =>
      lacks(found, ...BOOKKEEPING, "TIMER_DELAY_MS", "TIMER_DELAY_SEC") ||
      (lacks(found, "DELAY") && ["0", "-1"].includes(String(found.original))) ||
      (found.step.kind === "forward" && propertyOf(found) === "DELAY" && found.original === "0") ||
      (lacks(found, "PGROUP") && isFromGrpc(found)) ||
      (adds(found, "TIMER_DELIVER_MS") && isRelative(found)) ||
      (adds(found, "TIMER_DELIVER_MS") && at(found.parents.original, "RETRY_TOPIC") !== undefined) ||
      (endsWith(found, "system.deliveryTimestamp") && isOfWhen(found, found.quire === undefined ? "past" : "soon")) ||
      (endsWith(found, "system.messageType") &&
        found.original === DELAY &&
        (isOfWhen(found, "past") || isDeadLetter(found))),
  },
  brokerProperties: {
    area: "Properties",
    inQuire:
      "Remoting consumers get `UNIQ_KEY`, `CLUSTER`, `MSG_REGION` and `TRACE_ON` with every message, also from a batch " +
      "or from gRPC. A producer's own values are kept, except `CLUSTER` in a request.",
    reason: "They are added when a record is read, whichever protocol has written it.",
    covers: (found) =>
      (propertyOf(found, "messages") !== undefined && adds(found, "UNIQ_KEY", ...BROKER_PROPERTIES)) ||
      (BROKER_PROPERTIES.includes(propertyOf(found) ?? "") && found.quire === "7") ||
      (endsWith(found, "fields.transactionId") && are(found, "a generated id", undefined)),
  },
  userProperties: {
    area: "Properties",
    inQuire:
      "gRPC consumers get the keys, priority and properties as the producer has set them, also empty ones and those of Remoting such as " +
      "`CORRELATION_ID`. The message group and the trace context are not repeated among them.",
    reason: "A property is a header, and each is delivered once.",
    covers: (found) =>
      (endsWith(found, "system.keys") &&
        ["a b", ""].includes(String(found.quire)) &&
        at(found.quire, "length") === 1) ||
      (endsWith(found, "system.priority") && found.original === undefined) ||
      ((propertyOf(found, "received") !== undefined || found.step.kind === "grpcTransaction") &&
        (lacks(found, "__SHARDINGKEY", "TRACE_CONTEXT") ||
          adds(found, "CORRELATION_ID", "REPLY_TO_CLIENT", "TTL", "PGROUP", "BUYER_ID") ||
          (adds(found, "note") && found.quire === ""))),
  },
  hosts: {
    area: "Hosts",
    inQuire:
      "A message has only the born host that its producer states, or for Remoting its address and port. gRPC messages " +
      "have no store host.",
    reason: "A message is stored on several brokers, and passes no proxy.",
    covers: (found) =>
      (endsWith(found, "messages.bornHost") &&
        isFromGrpc(found) &&
        ["0.0.0.0:0", "10.1.2.3:0"].includes(String(found.quire))) ||
      (lacks(found, "__BORNHOST") && ["a client", "10.1.2.3"].includes(String(found.original))) ||
      (endsWith(found, "system.bornHost") && (are(found, "127.0.0.1", "a client") || are(found, "a client", ""))) ||
      (endsWith(found, "system.storeHost") && found.quire === ""),
  },
  transactionIds: {
    area: "Transactions",
    inQuire:
      "A transaction id is not the message id. A committed message lacks `__transactionId__`, the number of checks " +
      "and the position of its half message. A check names the real topic, and does not reset the message's flags " +
      "or its retry count.",
    reason: "The id leads any broker to the half message, and a message has only the properties of its sender.",
    covers: (found) =>
      (/transactionId(__)?$/.test(found.field) && /^\d-[0-9a-f]{32}/.test(String(found.quire))) ||
      lacks(found, "__transactionId__", "TRANSACTION_CHECK_TIMES") ||
      (lacks(found, "CHECK_IMMUNITY_TIME_IN_SECONDS") && found.original === "2") ||
      (endsWith(found, "preparedPosition") && found.quire === 0) ||
      (found.field === "check.messages.sysFlag" && are(found, 0, 4)) ||
      (found.field === "check.fields.topic" && found.original === "RMQ_SYS_TRANS_HALF_TOPIC") ||
      ((endsWith(found, "messages.flag") || endsWith(found, "messages.reconsumeTimes")) &&
        found.original === 0 &&
        at(found.parents.original, "properties.TRANSACTION_CHECK_TIMES") !== undefined),
  },
  transactionQueue: {
    area: "Transactions",
    inQuire: "The broker chooses the queue of a transactional message. It drops a sharding key, and logs a warning.",
    reason: "A repeated send must reach the queue that has the first one, or the message could be stored twice.",
    covers: (found) =>
      found.step.kind === "transaction" &&
      ((found.field === "fields.queueId" && found.original !== undefined && found.quire !== undefined) ||
        (found.field === "code" && are(found, 29, 0) && found.step.queueId > 0) ||
        lacks(found, "__SHARDINGKEY")),
    diverges: true,
  },
  repeatedCommit: {
    area: "Transactions",
    inQuire: "A repeated commit succeeds, and stores nothing.",
    reason: "A producer must be able to repeat a commit whose answer was lost.",
  },
  deadLetters: {
    area: "Dead letters",
    inQuire:
      "A dead letter names its origin, also in `quire-dead-letter-…` properties. Each gRPC group counts its own attempts from 1, and its dead " +
      "letters lack `RETRY_TOPIC`. `ORIGIN_MESSAGE_ID` is the producer's id, not an offset id.",
    reason:
      "A dead letter is a new record, whose headers tell its history. No message can be looked up by an offset id.",
    covers: (found) => {
      const isOfGrpcGroup =
        isDeadLetter(found) &&
        String(at(messageOf(found, "quire"), "properties.quire-dead-letter-group")).startsWith("brief");
      return (
        (found.original === undefined && propertyOf(found)?.startsWith("quire-dead-letter-") === true) ||
        (propertyOf(found) === "ORIGIN_MESSAGE_ID" && found.quire === at(found.parents.quire, "UNIQ_KEY")) ||
        (isOfGrpcGroup && endsWith(found, "system.deadLetterQueue") && found.original === undefined) ||
        (isOfGrpcGroup && lacks(found, "RETRY_TOPIC", "ORIGIN_MESSAGE_ID")) ||
        (isOfGrpcGroup && endsWith(found, "reconsumeTimes") && found.quire === 0) ||
        (isOfGrpcGroup && endsWith(found, "deliveryAttempt") && found.quire === 1)
      );
    },
  },
  filterLanguage: {
    area: "Filters",
    inQuire:
      "SQL92 also has `LIKE` and lists of numbers, and orders texts. " +
      "It cannot compare two properties, and refuses trailing text that " +
      "RocketMQ ignores. A tag filter with a single `|` or without a tag is refused.",
    reason:
      "All protocols share [one language of filters](docs/build/filters.md). A mistyped filter would skip messages.",
    covers: (found) =>
      found.field === "code" &&
      ((OWN_SYNTAX.has(filterOf(found)) && found.original === 23) ||
        (REFUSED_SYNTAX.includes(filterOf(found)) && found.quire === 23)),
    diverges: true,
  },
  unreadableFilter: {
    area: "Filters",
    inQuire:
      "An SQL92 filter inside a pull is applied, or refused with code 23. RocketMQ returns all messages if it cannot " +
      "read the filter.",
    reason: "Clients do not check SQL filters again, so the consumer would handle messages that it has excluded.",
    covers: isIgnoredByOriginal,
    diverges: true,
  },
  filterNumbers: {
    area: "Filters",
    inQuire:
      "`7.5` can be compared with `7`. If a property is not a number, only that comparison is unknown, whereas RocketMQ " +
      "skips the message.",
    reason: "SQL defines it so.",
    covers: selectsNoInteger,
    diverges: true,
  },
} satisfies Record<string, Row>;

function isRelative(found: Found): boolean {
  return ["TIMER_DELAY_MS", "TIMER_DELAY_SEC"].some((name) => at(found.parents.original, name) !== undefined);
}

function isIgnoredByOriginal(found: Found): boolean {
  const { step, field, answers } = found;
  if (step.kind !== "pull" || step.filterIn !== "pull") return false;
  if (MALFORMED.includes(filterOf(found))) return field === "code" && found.quire === 23;
  const selects = OWN_SYNTAX.get(filterOf(found));
  if (selects !== undefined && field === "code") return found.original === 20 && found.quire === 0;
  const all = at(answers.original, "toEnd");
  if (selects === undefined || field !== "toEnd" || !Array.isArray(all)) return false;
  const selected = all.filter(({ properties }) => selects(properties));
  return [0, 20].includes(Number(at(answers.quire, "code"))) && isDeepStrictEqual(selected, found.quire);
}
