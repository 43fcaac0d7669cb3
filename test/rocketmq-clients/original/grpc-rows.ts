/** The differences in the gRPC protocol. */
import { are, at, endsWith, type Found, messageOf, type Row } from "./row.ts";

const OK = 20_000;
const INTERNAL_ERROR = 50_001;
const isCode = (found: Found): boolean => endsWith(found, "status.code");

/** The settings for which Quire has values of its own. */
const SETTINGS =
  /^settings\.(backoffPolicy\.(customizedBackoff\.next|exponentialBackoff\.initial)|publishing\.(maxBodySize|validateMessageType)|subscription\.(receiveBatchSize|liteSubscriptionQuota|maxLiteTopicSize))$/;

export const GRPC_ROWS = {
  routes: {
    area: "gRPC routes",
    inQuire:
      "A route and an assignment have one queue, which accepts every type of message. FIFO groups are no exception.",
    reason: "The broker chooses the partitions, and each receive takes from all of them.",
    covers: ({ field, original, quire }) =>
      Array.isArray(original) &&
      Array.isArray(quire) &&
      ((field === "messageQueues" && original.length > 1 && quire.length === 1) ||
        (field === "assignments.messageQueue.acceptMessageTypes" && original.length === 0)),
  },
  settings: {
    area: "gRPC settings",
    inQuire:
      "Clients get Quire's back-offs and batch sizes, and the highest size limit of all topics. A failed message waits " +
      "1 second, and then twice as long each time.",
    reason: "They follow from the settings of topics and [queue groups](docs/build/jobs.md).",
    covers: ({ field }) => SETTINGS.test(field),
  },
  unserved: {
    area: "gRPC",
    inQuire: "Pull consumers and lite topics are refused with `NOT_IMPLEMENTED`.",
    reason: "Simple and push consumers, tags and message groups take their place.",
    covers: (found) => found.step.kind === "unserved" && at(found.answers.quire, "status.code") === 50_100,
  },
  codes: {
    area: "gRPC errors",
    inQuire:
      "A bad receipt handle, transaction id, recall, filter or batch size, and a missing topic, get the code for that mistake. RocketMQ " +
      "mostly reports an internal error. Of two mistakes, either may be named.",
    reason: "These are mistakes of the client, and a retry does not help.",
    covers: (found) => {
      const { step, original, quire } = found;
      if (!isCode(found)) return false;
      if (step.kind === "grpcSend" && original === 41_302 && [40_004, 40_009].includes(Number(quire))) return true;
      if (step.kind === "probe" && step.batchSize === 0) return quire === 40_000;
      if (step.kind === "probe" && step.topic !== "main" && original === 40_002) return quire === 40_011;
      if (step.kind === "grpcSend" && step.topic === "missing") return original !== OK && quire === 40_402;
      return original === INTERNAL_ERROR && [40_000, 40_008, 40_010, 40_013, 40_400, 40_402].includes(Number(quire));
    },
  },
  acceptedSends: {
    area: "gRPC sends",
    inQuire:
      "Properties can take 32 KiB, in any number. They can have control characters in their values, and most of the " +
      "names that RocketMQ reserves. A message group can be longer than 63 bytes.",
    reason: "Properties are headers, which Quire does not interpret.",
    covers: (found) => {
      const [message] = found.step.kind === "grpcSend" ? found.step.messages : [];
      if (message === undefined || found.field !== "status.code") return false;
      const { padding = 0, properties, messageGroup = "" } = message;
      if (found.original === 43_101) return padding > 16_000 || Object.keys(properties).length > 128;
      if (found.original === 40_006) return messageGroup.length > 63;
      return found.original === 40_007 && ["DELAY", "WAIT", "note"].some((name) => name in properties);
    },
    diverges: true,
  },
  refusedSends: {
    area: "gRPC sends",
    inQuire: "A message id has at most 96 bytes. A FIFO message needs its group, and a delayed one its time.",
    reason: "The id becomes part of a job id. Such a message would silently lose its order or its delay.",
    covers: (found) => {
      const [message] = found.step.kind === "grpcSend" ? found.step.messages : [];
      if (message === undefined || found.field !== "status.code") return false;
      if (found.quire === 40_009) return message.id.length > 96;
      return (
        (message.messageType === 2 && found.quire === 40_006) || (message.messageType === 3 && found.quire === 40_012)
      );
    },
    diverges: true,
  },
  receipts: {
    area: "gRPC sends",
    inQuire:
      "A batch gets a receipt for each message, not one in all. A message that is already due gets a recall handle too.",
    reason: "Clients expect a receipt for each message, and the retry of a send may arrive after its time.",
    covers: (found) =>
      found.step.kind === "grpcSend" &&
      ((found.field === "entries" &&
        at(found.original, "length") === 1 &&
        at(found.quire, "length") === found.step.messages.length) ||
        (found.field === "entries.recallHandle" &&
          found.step.messages[0]?.when !== undefined &&
          found.original === "")),
  },
  earlyForRemoting: {
    area: "gRPC delays",
    inQuire:
      "Remoting consumers get a delayed gRPC message at once if it was sent before the topic had a Remoting group.",
    reason: "Until then, it is a [delayed job](docs/reference/rocketmq.md#delays-and-recalls) in the topic itself.",
    covers: (found) => found.step.kind === "grpcSend" && found.field === "isEarly" && found.quire === true,
  },
  deliveries: {
    area: "gRPC receives",
    inQuire:
      "A message states its invisible time, names its topic as the request did, and keeps its queue and offset when it " +
      "is delivered again. An empty receive has no delivery time.",
    reason: "A redelivery is the same record, not a copy in a retry topic.",
    covers: (found) =>
      (endsWith(found, "system.invisibleDuration") && found.original === undefined) ||
      (endsWith(found, "deliveryTime") && found.quire === undefined && at(found.parents.quire, "status.code") !== OK) ||
      (endsWith(found, "topic.resourceNamespace") && are(found, "shop", "")) ||
      (endsWith(found, "topic.name") && found.quire === `shop%${found.original}`) ||
      (endsWith(found, "system.queueOffset") && Number(at(messageOf(found, "quire"), "system.deliveryAttempt")) > 1),
  },
  invisibleTime: {
    area: "gRPC receives",
    inQuire:
      "The invisible time can be as short as 100 ms, not 10 seconds. A change keeps the receipt handle, also if it is refused. A late " +
      "acknowledgement succeeds unless the message has been delivered again.",
    reason: "A lease needs no such minimum, and a message that is done need not run again.",
    covers: (found) =>
      found.field === "receiptHandle" && are(found, "", "a handle") && at(found.answers.quire, "status.code") !== OK,
  },
  forwardAfterChange: {
    area: "Dead letters",
    inQuire:
      "A gRPC consumer can forward a message to the dead letters after a change of its invisible time. RocketMQ with " +
      "a local proxy then buries the first message of its log instead.",
    reason: "The receipt handle that RocketMQ returns for the change has lost the message's position.",
    covers: ({ step, field, answers: { original, quire } }) =>
      step.kind === "forward" &&
      field.startsWith("messages.") &&
      at(original, "forwarded.wasChanged") === true &&
      at(quire, "messages.length") === 1 &&
      at(quire, "messages.0.properties.n") === at(quire, "forwarded.n") &&
      (at(original, "messages.0.properties.n") !== at(original, "forwarded.n") ||
        at(original, "messages.0.properties.RETRY_TOPIC") !== at(original, "forwarded.topic")),
    diverges: true,
  },
  order: {
    area: "FIFO groups",
    inQuire:
      "A consumer holds one message of each message group at a time. RocketMQ hands out several, and blocks their queue.",
    reason: "An ordered queue group runs one job for each key at a time.",
  },
  groupFilter: {
    area: "gRPC filters",
    inQuire:
      "A group has one filter for each topic, which also applies while no consumer runs. A consumer with another filter " +
      "is refused until the others have stopped.",
    reason: "Two versions of a program would otherwise skip each other's messages.",
  },
} satisfies Record<string, Row>;
