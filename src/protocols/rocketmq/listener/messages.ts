/**
 * The messages of `apache.rocketmq.v2`, decoded by the rules in wire/messages/messages.ts. The build generates their
 * types from the files in proto/. A message to the client is an `Init`, in which every field may be left out.
 */

import type { MethodDescriptor } from "../../../wire/descriptors.js";
import { deserialize, generatedMethods, type MethodCodecs, typeNamed } from "../../../wire/generated-methods.ts";
import type { Init } from "../../../wire/messages/messages.ts";
import { type BidiMethod, type ServerStreamMethod, service, type UnaryMethod } from "../../../wire/method.ts";
import { services, types } from "./descriptors.js";
import type { Messages, TelemetryCommand } from "./generated/messages.ts";

export * from "./generated/messages.ts";
export type { Init };

/** Any message of the protocol, by its name. */
export type Proto<Name extends keyof Messages> = Messages[Name];

export type ReceiveMessageResponse = Init<Proto<"ReceiveMessageResponse">>;
export type SendMessageResponse = Init<Proto<"SendMessageResponse">>;

/** A `google.protobuf.Duration` or `Timestamp`. */
export interface ProtoTime {
  readonly seconds: number;
  readonly nanos: number;
}

/** Rounds down. The result can be negative or huge, so check its range. */
export const msOf = ({ seconds, nanos }: ProtoTime): number => seconds * 1_000 + Math.floor(nanos / 1_000_000);

export function protoTimeOf(ms: number): ProtoTime {
  const seconds = Math.floor(ms / 1_000);
  return { seconds, nanos: Math.floor(ms - seconds * 1_000) * 1_000_000 };
}

export type UnaryName =
  | "AckMessage"
  | "ChangeInvisibleDuration"
  | "EndTransaction"
  | "ForwardMessageToDeadLetterQueue"
  | "GetOffset"
  | "Heartbeat"
  | "NotifyClientTermination"
  | "QueryAssignment"
  | "QueryOffset"
  | "QueryRoute"
  | "RecallMessage"
  | "SendMessage"
  | "SyncLiteSubscription"
  | "UpdateOffset";

export type MessagingService = {
  readonly [Name in UnaryName]: UnaryMethod<Proto<`${Name}Request`>, Proto<`${Name}Response`>>;
} & {
  readonly [Name in "ReceiveMessage" | "PullMessage"]: ServerStreamMethod<
    Proto<`${Name}Request`>,
    Proto<`${Name}Response`>
  >;
} & { readonly Telemetry: BidiMethod<TelemetryCommand, TelemetryCommand> };

const schema = { services, types };

/** The encoders skip `fromObject`, which copies a message to convert values that these types rule out. */
function codecsOf(_service: string, _method: string, descriptor: MethodDescriptor): MethodCodecs {
  const request = typeNamed(descriptor.request, schema);
  const response = typeNamed(descriptor.response, schema);
  return {
    requestSerialize: (message) => request.encode(message).finish() as Buffer,
    requestDeserialize: (bytes) => deserialize(request, bytes),
    responseSerialize: (message) => response.encode(message).finish() as Buffer,
    responseDeserialize: (bytes) => deserialize(response, bytes),
  };
}

const methods = service<MessagingService>("apache.rocketmq.v2.MessagingService", {}, (name) =>
  generatedMethods(name, codecsOf, schema),
);
/** The `contentPath` is `messages.body`. */
export const messagingService = { ...methods, SendMessage: { ...methods.SendMessage, contentPath: [1, 4] } };
