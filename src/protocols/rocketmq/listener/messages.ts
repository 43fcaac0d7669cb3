/**
 * The messages of `apache.rocketmq.v2`, decoded by the rules in wire/messages/messages.ts. The build generates their types from the files in proto/.
 * A message to the client is an `Init`, in which every field may be left out.
 */

import type { MessageTypeDefinition } from "@grpc/proto-loader";
import type { IEnum } from "protobufjs";
import type { MethodDescriptor } from "../../../wire/descriptors.js";
import type { AddressScheme as AddressSchemeValues } from "../../../wire/generated/apache/rocketmq/v2/AddressScheme.js";
import type { ClientType as ClientTypeValues } from "../../../wire/generated/apache/rocketmq/v2/ClientType.js";
import type { Code as CodeValues } from "../../../wire/generated/apache/rocketmq/v2/Code.js";
import type { DigestType as DigestTypeValues } from "../../../wire/generated/apache/rocketmq/v2/DigestType.js";
import type { Encoding as EncodingValues } from "../../../wire/generated/apache/rocketmq/v2/Encoding.js";
import type { FilterType as FilterTypeValues } from "../../../wire/generated/apache/rocketmq/v2/FilterType.js";
import type { Language as LanguageValues } from "../../../wire/generated/apache/rocketmq/v2/Language.js";
import type { MessageType as MessageTypeValues } from "../../../wire/generated/apache/rocketmq/v2/MessageType.js";
import type { Permission as PermissionValues } from "../../../wire/generated/apache/rocketmq/v2/Permission.js";
import type { TransactionResolution as TransactionResolutionValues } from "../../../wire/generated/apache/rocketmq/v2/TransactionResolution.js";
import type { TransactionSource as TransactionSourceValues } from "../../../wire/generated/apache/rocketmq/v2/TransactionSource.js";
import type { ProtoGrpcType } from "../../../wire/generated/service.js";
import { deserialize, generatedMethods, type MethodCodecs, typeNamed } from "../../../wire/generated-methods.js";
import type { Init } from "../../../wire/messages/messages.js";
import { type BidiMethod, type ServerStreamMethod, service, type UnaryMethod } from "../../../wire/method.js";
import type { Decoded } from "./decoded.js";
import { services, types } from "./descriptors.js";

export type { Init };

type Definitions = ProtoGrpcType["apache"]["rocketmq"]["v2"];

/** Any message of the protocol, by its name. */
export type Proto<Name extends keyof Definitions> = Definitions[Name] extends MessageTypeDefinition<infer _, infer Output> ? Decoded<Output> : never;

export type Endpoints = Proto<"Endpoints">;
export type FilterExpression = Proto<"FilterExpression">;
export type Message = Proto<"Message">;
export type MessageQueue = Proto<"MessageQueue">;
export type Resource = Proto<"Resource">;
export type RetryPolicy = Proto<"RetryPolicy">;
export type SendResultEntry = Proto<"SendResultEntry">;
export type Settings = Proto<"Settings">;
export type Status = Proto<"Status">;
export type SystemProperties = Proto<"SystemProperties">;
export type TelemetryCommand = Proto<"TelemetryCommand">;

export type ReceiveMessageRequest = Proto<"ReceiveMessageRequest">;
export type ReceiveMessageResponse = Init<Proto<"ReceiveMessageResponse">>;
export type SendMessageResponse = Init<Proto<"SendMessageResponse">>;

const valuesOf = (name: string): unknown => (types[`apache.rocketmq.v2.${name}`]?.json as IEnum | undefined)?.values;

export const AddressScheme = valuesOf("AddressScheme") as typeof AddressSchemeValues;
export const ClientType = valuesOf("ClientType") as typeof ClientTypeValues;
export const Code = valuesOf("Code") as typeof CodeValues;
export const DigestType = valuesOf("DigestType") as typeof DigestTypeValues;
export const Encoding = valuesOf("Encoding") as typeof EncodingValues;
export const FilterType = valuesOf("FilterType") as typeof FilterTypeValues;
export const Language = valuesOf("Language") as typeof LanguageValues;
export const MessageType = valuesOf("MessageType") as typeof MessageTypeValues;
export const Permission = valuesOf("Permission") as typeof PermissionValues;
export const TransactionResolution = valuesOf("TransactionResolution") as typeof TransactionResolutionValues;
export const TransactionSource = valuesOf("TransactionSource") as typeof TransactionSourceValues;
export type Code = CodeValues;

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

export type MessagingService = { readonly [Name in UnaryName]: UnaryMethod<Proto<`${Name}Request`>, Proto<`${Name}Response`>> } & {
  readonly [Name in "ReceiveMessage" | "PullMessage"]: ServerStreamMethod<Proto<`${Name}Request`>, Proto<`${Name}Response`>>;
} & { readonly Telemetry: BidiMethod<TelemetryCommand, TelemetryCommand> };

const schema = { services, types };

/** The encoders skip `fromObject`, which copies a message to convert values that these types rule out. */
function codecsOf(_service: string, _method: string, descriptor: MethodDescriptor): MethodCodecs {
  const [request, response] = [typeNamed(descriptor.request, schema), typeNamed(descriptor.response, schema)];
  return {
    requestSerialize: (message) => request.encode(message).finish() as Buffer,
    requestDeserialize: (bytes) => deserialize(request, bytes),
    responseSerialize: (message) => response.encode(message).finish() as Buffer,
    responseDeserialize: (bytes) => deserialize(response, bytes),
  };
}

export const messagingService = service<MessagingService>("apache.rocketmq.v2.MessagingService", {}, (name) => generatedMethods(name, codecsOf, schema));
