/** The steps of gRPC producers. */
import { gzipSync } from "node:zlib";
import {
  ClientType,
  Code,
  Encoding,
  type Init,
  type Message,
  MessageType,
  type Proto,
  protoTimeOf,
  type Settings,
  TransactionResolution,
} from "../../../src/protocols/rocketmq/listener/messages.ts";
import { onBoth } from "../../support/finder/subject.ts";
import { until } from "../../support/until.ts";
import { actAndWatch, arrivals, noteRecall, type Players, RECALLED_DELAY_MS } from "./arrivals.ts";
import type { TopicRole } from "./plan.ts";
import { bodyOf, DELAYS_MS, propertiesOf } from "./remoting-sends.ts";
import { SHORT_DELAY_MS } from "./settings.ts";
import { ANSWER_MS_MAX, answered, type Side } from "./side.ts";
import type { GrpcMessage } from "./step.ts";
import { messageView, numberOf, protoView } from "./views.ts";

export const LIMITS = { timeoutMs: ANSWER_MS_MAX };
/** Only repeated in routes. Nothing connects to it. */
export const ENDPOINTS = { scheme: 1, addresses: [{ host: "127.0.0.1", port: 8081 }] } as const;
const RESOLUTIONS = { commit: "COMMIT", rollback: "ROLLBACK", unknown: "TRANSACTION_RESOLUTION_UNSPECIFIED" } as const;

/** Opens the stream that every client has, and returns it with the broker's settings. */
export async function openTelemetry(side: Side, client: number, role: string, own: Init<Settings>) {
  const stream = side.grpc(client, role).telemetry();
  side.onClose(stream.close);
  const userAgent = { language: 1, version: "5.0.8", platform: "Linux", hostname: "shop" } as const;
  const common = { accessPoint: ENDPOINTS, requestTimeout: protoTimeOf(3_000), userAgent };
  stream.send({ settings: { ...common, ...own } as Init<Settings> });
  return { stream, settings: protoView(await answered(stream.next())) };
}

export const producerOf = (side: Side, client: number) =>
  side.once("producer", async () => {
    const publishing = { topics: [{ name: await side.topic("main") }] };
    const backoffPolicy = { maxAttempts: 3 };
    return await openTelemetry(side, client, "producer", {
      clientType: ClientType.PRODUCER,
      publishing,
      backoffPolicy,
    });
  });

function typeOf({ messageGroup, priority }: GrpcMessage, dueMs: number | undefined): number {
  if (messageGroup) return MessageType.FIFO;
  if (dueMs !== undefined) return MessageType.DELAY;
  return priority === undefined ? MessageType.NORMAL : MessageType.PRIORITY;
}

function messageOf(side: Side, topic: string, message: GrpcMessage, dueMs: number | undefined): Init<Message> {
  const { id, tag, keys = [], messageGroup, traceContext, bornHost, priority, isCompressed, checkAfterMs } = message;
  return {
    topic: { name: topic },
    userProperties: propertiesOf(message),
    body: isCompressed ? gzipSync(bodyOf(message)) : bodyOf(message),
    systemProperties: {
      messageId: id,
      messageType: (message.messageType ?? typeOf(message, dueMs)) as MessageType,
      tag,
      keys,
      messageGroup,
      traceContext,
      bornHost,
      priority,
      orphanedTransactionRecoveryDuration: checkAfterMs === undefined ? undefined : protoTimeOf(checkAfterMs),
      bornTimestamp: protoTimeOf(side.plan.bornMs),
      bodyEncoding: isCompressed ? Encoding.GZIP : Encoding.IDENTITY,
      deliveryTimestamp: dueMs === undefined ? undefined : protoTimeOf(dueMs),
    },
  };
}

interface Sending {
  readonly client: number;
  readonly topic: TopicRole;
  readonly messages: readonly GrpcMessage[];
  readonly dueMs?: number | undefined;
}

export async function grpcSend(side: Side, { client, topic, messages, dueMs }: Sending) {
  const name = await side.topic(topic);
  const request = { messages: messages.map((message) => messageOf(side, name, message, dueMs)) };
  return await side.grpc(client, "producer").call("SendMessage", request, LIMITS);
}

/** The offset of a message that waits, or whose queue the broker has chosen, depends on other sequences. */
const sendView = ({ status, entries }: Proto<"SendMessageResponse">, hasOffsets: boolean) => ({
  status: protoView(status),
  entries: entries.map((entry) => ({
    ...(protoView(entry) as object),
    ...(!hasOffsets && { offset: "any" }),
    recallHandle: entry.recallHandle && "a handle",
  })),
});

const isOk = ({ status }: Proto<"SendMessageResponse">): boolean => status?.code === Code.OK;

export const GRPC_SENDS: Players<"grpcRoute" | "grpcSend" | "grpcTransaction" | "grpcRecall" | "unserved"> = {
  grpcRoute: ({ sides }, { client, topic, isAssignment }) =>
    onBoth(sides, async (side) => {
      const request = { topic: { name: await side.topic(topic) }, endpoints: ENDPOINTS };
      const caller = side.grpc(client, "producer");
      if (!isAssignment) return protoView(await caller.call("QueryRoute", request, LIMITS));
      return protoView(await caller.call("QueryAssignment", { ...request, group: { name: "Silent" } }, LIMITS));
    }),

  async grpcSend(game, step) {
    const { topic, messages } = step;
    await onBoth(game.sides, (side) => side.topic(topic));
    const when = messages[0]?.when;
    const dueMs = when && Date.now() + DELAYS_MS[when];
    return await actAndWatch(game, async (side) => {
      const answer = await grpcSend(side, { ...step, dueMs });
      const arrives = topic === "main" && isOk(answer);
      const view = sendView(answer, topic === "main" && when === undefined);
      return arrivals(side, { topics: ["main"], count: arrives ? messages.length : 0, dueMs }, () => view);
    });
  },

  grpcTransaction: (game, { client, message, awaitsCheck, outcome, isIdKnown }) =>
    actAndWatch(game, async (side) => {
      const { commands } = (await producerOf(side, client)).stream;
      const messages = [{ ...message, messageType: MessageType.TRANSACTION }];
      const answer = await grpcSend(side, { client, topic: "main", messages });
      if (!isOk(answer)) return arrivals(side, { topics: ["main"], count: 0 }, () => sendView(answer, false));
      const checkOf = () =>
        commands
          .flatMap((each) =>
            each.command === "recoverOrphanedTransactionCommand" ? each.recoverOrphanedTransactionCommand : [],
          )
          .findLast((each) => each.message !== null && numberOf(each.message) === message.n);
      if (awaitsCheck) await until(() => checkOf() !== undefined, "the producer is asked for the outcome");
      const check = awaitsCheck ? checkOf() : undefined;
      const before = (await side.readNew("main")).length;
      const request = {
        topic: { name: await side.topic("main") },
        messageId: message.id,
        transactionId: isIdKnown ? (check ?? answer.entries[0])?.transactionId : "unknown",
        resolution: TransactionResolution[RESOLUTIONS[outcome]],
        source: awaitsCheck ? 2 : 1,
      } as const;
      const end = await side.grpc((client + 1) % 3, "producer").call("EndTransaction", request, LIMITS);
      const view = {
        ...sendView(answer, false),
        before,
        check: check?.message && { messages: [messageView(side, check.message, "spread")] },
        end: protoView(end),
      };
      return arrivals(side, { topics: ["main"], count: outcome === "commit" && isIdKnown ? 1 : 0 }, () => view);
    }),

  async grpcRecall(game, { client, message, handle }) {
    await onBoth(game.sides, (side) => side.topic("spread"));
    const { never } = DELAYS_MS;
    const dueMs =
      Date.now() + { own: RECALLED_DELAY_MS, late: SHORT_DELAY_MS, garbage: never, otherTopic: never }[handle];
    return await onBoth(game.sides, async (side) => {
      const answer = await grpcSend(side, { client, topic: "spread", messages: [message], dueMs });
      if (handle === "late") await until(() => Date.now() > dueMs + SHORT_DELAY_MS);
      const request = {
        topic: { name: await side.topic(handle === "otherTopic" ? "main" : "spread") },
        recallHandle: handle === "garbage" ? "garbage" : answer.entries[0]?.recallHandle,
      };
      const recalled = await side.grpc((client + 1) % 3, "producer").call("RecallMessage", request, LIMITS);
      if (handle === "own") noteRecall(game, dueMs);
      // On a busy machine, the message may be due before it arrives, and RocketMQ then issues no handle.
      game.isVoid ||= isOk(answer) && handle === "late" && answer.entries[0]?.recallHandle === "";
      return { ...sendView(answer, false), recall: protoView(recalled) };
    });
  },

  unserved: ({ sides }, { client, method }) =>
    onBoth(sides, (side) =>
      side
        .grpc(client, "producer")
        .call(method, {}, LIMITS)
        .then(protoView, ({ code }) => ({ grpcCode: code })),
    ),
};
