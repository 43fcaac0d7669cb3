/** Serves the handlers of service.ts on a port. */

import type { handleBidiStreamingCall, handleServerStreamingCall, handleUnaryCall, Metadata } from "@grpc/grpc-js";
import { QuireError } from "../../../base/errors.ts";
import { KIB, MIB } from "../../../base/limits.ts";
import { metricsOf } from "../../../base/metrics/metrics-of.ts";
import { onAbort } from "../../../base/on-abort.ts";
import type { Counter, Metrics } from "../../../base/ports.ts";
import { GrpcListener, type GrpcListenerParts } from "../../../server/listener/grpc/grpc-listener.ts";
import type { ServerStream } from "../../../server/listener/grpc/server-stream.ts";
import type { Listener } from "../../../server/listener/listener.ts";
import { rocketmqMetrics } from "../model/rocketmq-metrics.ts";
import type { RocketmqRouting } from "../service/rocketmq-routing.ts";
import { createConsumers } from "./consume/consumers.ts";
import { LOGIN_MESSAGES, secretOf } from "./credentials.ts";
import type {
  ReceiveHandler,
  RocketmqCall,
  RocketmqEdge,
  RocketmqSettings,
  SendCommand,
  TelemetryHandler,
} from "./edge.ts";
import {
  type Init,
  type Message,
  messagingService,
  type ReceiveMessageRequest,
  type ReceiveMessageResponse,
  type Status,
  type TelemetryCommand,
} from "./messages.ts";
import { handlers as allHandlers } from "./service.ts";
import { Code, OK, Refusal, statusOf } from "./status.ts";

/** The deadlines of calls that have none. The official clients always set one. */
const UNARY_MS = 30_000;
const RECEIVE_MS = 150_000;
const UNSENT_COMMAND_BYTES_MAX = MIB;

interface Answer {
  readonly status?: Init<Status> | null | undefined;
}

interface Method {
  readonly name: string;
  readonly listener: GrpcListener;
  readonly edge: RocketmqEdge;
  count(answer: Answer | undefined): void;
}

export function rocketmqListener(
  parts: GrpcListenerParts & { readonly routing: RocketmqRouting },
  settings: RocketmqSettings,
  handlers = allHandlers,
): Listener {
  const { routing, logger, metrics } = parts;
  const methods = new Map<string, Method>();
  const refusalOf = (error: QuireError): Answer => ({ status: statusOf(error) });
  const listener = new GrpcListener(parts, {
    service: messagingService,
    credentials: { secretOf, messages: LOGIN_MESSAGES },
    refusalOf,
    arrived(call) {
      call.onEnd((error) => {
        if (error !== undefined && error.reason !== "CANCELLED") methods.get(call.method)?.count(refusalOf(error));
      });
      call.clientId = clientIdIn(call.headers);
    },
  });
  const consumers = createConsumers({
    routing,
    stopped: listener.stopped,
    whenDisconnected: listener.live.whenDisconnected,
  });
  const edge: RocketmqEdge = { routing, logger, metrics, settings, consumers };
  const served = Object.entries(messagingService).map(([name, { path, requestStream, responseStream }]) => {
    const method = { name, listener, edge, count: counterOf(metrics, name) };
    methods.set(path, method);
    const serve = requestStream ? serveTelemetry : responseStream ? serveReceive : serveUnary;
    return [name, serve(method, Reflect.get(handlers, name) ?? notImplemented(name))];
  });
  listener.serve(Object.fromEntries(served));
  return listener;
}

const notImplemented = (name: string) => (): never => {
  throw new Refusal(
    Code.NOT_IMPLEMENTED,
    `Quire does not serve ${name}: it has no pull consumers and no lite topics; ` +
      "use a simple consumer or a push consumer",
  );
};

const CODE_NAMES = new Map<number, string>(Object.entries(Code).map(([name, code]) => [code, name]));

function counterOf(metrics: Metrics, method: string): Method["count"] {
  const counters = new Map<number, Counter>();
  return (answer) => {
    const code = answer?.status?.code ?? Code.OK;
    const counter = counters.getOrInsertComputed(code, () =>
      metricsOf(metrics, rocketmqMetrics).counter("quire_rocketmq_requests_total", {
        method,
        code: CODE_NAMES.get(code) ?? "",
      }),
    );
    counter.add();
  };
}

function serveUnary(
  { name, listener, edge, count }: Method,
  handle: (edge: RocketmqEdge, request: object, call: RocketmqCall) => Promise<Answer>,
): handleUnaryCall<object, Answer> {
  return listener.calls.unary<object, Answer>(
    { deadlineMs: UNARY_MS, writes: !name.startsWith("Query") },
    async (request, { signal }, { session, headers }) => {
      const answer = await handle(
        edge,
        withNamespace(request, headers),
        Object.assign(session, { clientId: clientIdIn(headers), language: languageIn(headers) }),
      );
      if (!signal.aborted) count(answer);
      return answer.status ? answer : { ...answer, status: OK };
    },
  );
}

/**
 * Serves ReceiveMessage. A client that does not read its responses gets no further messages, so that they go to other
 * consumers and cost no memory.
 */
function serveReceive(
  { listener: { calls, unsent }, edge, count }: Method,
  handle: ReceiveHandler,
): handleServerStreamingCall<ReceiveMessageRequest, ReceiveMessageResponse> {
  return (grpcCall) => {
    const { metadata } = grpcCall;
    const answer = async (
      stream: ServerStream<ReceiveMessageResponse>,
      request: ReceiveMessageRequest,
    ): Promise<void> => {
      const call = { ...stream.session, clientId: clientIdIn(metadata), sentAt: sentAtIn(metadata) };
      const { address } = call.caller;
      if (!unsent.hasRoom(address))
        await new Promise<void>((resume) => onAbort(call.signal, unsent.whenRoom(address, resume)));
      const received = await handle(edge, withNamespace(request, metadata), call);
      if (stream.hasEnded || !unsent.hasRoom(address)) {
        received.undelivered();
        throw new QuireError(
          "THROTTLED",
          "earlier responses on this connection are unread; read them, and then receive again",
        );
      }
      let bytes = 0;
      for (const response of received.responses) {
        if ("message" in response) bytes += bytesOf(response.message);
        if ("status" in response) count(response);
        stream.write(response, 0);
      }
      const release = unsent.count(address, bytes);
      // grpc-js emits this event whenever the stream has closed, also after a success.
      if (release !== undefined) grpcCall.once("cancelled", release);
      stream.end();
    };
    calls.serverStream<ReceiveMessageRequest, ReceiveMessageResponse>((stream, request) => {
      answer(stream, request).catch((thrown: unknown) => stream.fail(thrown));
    }, RECEIVE_MS)(grpcCall);
  };
}

function serveTelemetry(
  { listener, edge }: Method,
  open: TelemetryHandler,
): handleBidiStreamingCall<TelemetryCommand, Init<TelemetryCommand>> {
  return (grpcCall) =>
    listener.calls.bidi<TelemetryCommand, Init<TelemetryCommand>>((stream) => {
      const { metadata } = grpcCall;
      let isHandling = false;
      let isHalfClosed = false;
      // The next command waits until its answer has room.
      const proceed = (): void =>
        isHalfClosed && !isHandling ? stream.end() : stream.read(!isHandling && stream.writable);
      const handleOne = async (command: TelemetryCommand): Promise<void> => {
        isHandling = true;
        proceed();
        await handle(withNamespace(command, metadata));
        isHandling = false;
        proceed();
      };
      const receive = (command: TelemetryCommand): void =>
        void handleOne(command).catch((thrown: unknown) => stream.fail(thrown));
      const halfClosed = (): void => {
        isHalfClosed = true;
        proceed();
      };
      stream.serve({ receive, halfClosed, writable: proceed, closed() {} }, UNSENT_COMMAND_BYTES_MAX);
      const send: SendCommand = (command) => {
        if (!stream.writable) return false;
        stream.write(
          command,
          bytesOf(
            "recoverOrphanedTransactionCommand" in command
              ? command.recoverOrphanedTransactionCommand?.message
              : undefined,
          ),
        );
        return true;
      };
      const call = { ...stream.session, clientId: clientIdIn(metadata) };
      const handle = open(edge, call, { send, fail: (error) => stream.fail(error) });
    })(grpcCall);
}

/** Estimates the size of a response with this message. */
function bytesOf(message: Init<Message> | null | undefined): number {
  const { tag = "", messageGroup = "", keys = [] } = message?.systemProperties ?? {};
  let bytes = KIB / 2 + (message?.body?.length ?? 0) + tag.length + messageGroup.length;
  for (const key of keys) bytes += key.length;
  for (const [name, value = ""] of Object.entries(message?.userProperties ?? {})) bytes += name.length + value.length;
  return bytes;
}

/** The official clients join a host name, a process id, a counter and a time. */
const CLIENT_ID_LENGTH_MAX = 320;

/** @throws Refusal */
function clientIdIn(headers: Metadata): string {
  const id = String(headers.get("x-mq-client-id")[0] ?? "");
  if (id !== "" && id.length <= CLIENT_ID_LENGTH_MAX) return id;
  throw new Refusal(
    Code.CLIENT_ID_REQUIRED,
    `the header x-mq-client-id has ${id.length} characters; ` +
      `send an id of 1 to ${CLIENT_ID_LENGTH_MAX} ASCII characters`,
  );
}

/** Returns the time of a call by its client's clock, as a text that sorts like the time. Empty without the header. */
const sentAtIn = (headers: Metadata): string =>
  /^\d{8}T\d{6}/.exec(String(headers.get("x-mq-date-time")[0]))?.[0] ?? "";

/** The headers that RocketMQ clients send with each call, apart from their credentials. */
const languageIn = (headers: Metadata): string => String(headers.get("x-mq-language")[0] ?? "");

/**
 * Gives the resources of a decoded request the namespace of the call, unless they have one. The Node client sends its
 * namespace only as a header.
 */
function withNamespace<Request extends object>(request: Request, headers: Metadata): Request {
  const namespace = String(headers.get("x-mq-namespace")[0] ?? "");
  if (namespace !== "") fill(request, namespace);
  return request;
}

function fill(message: object, namespace: string): void {
  if ("resourceNamespace" in message) message.resourceNamespace ||= namespace;
  for (const [field, value] of Object.entries(message)) {
    if (typeof value === "object" && value !== null && field !== "body" && field !== "userProperties")
      fill(value, namespace);
  }
}
