import type { MessageTypeDefinition } from "@grpc/proto-loader";
import type { ProtoGrpcType as AdminProto } from "../generated/admin.js";
import type { ProtoGrpcType as AmqpProto } from "../generated/amqp.js";
import type { ProtoGrpcType as BackupProto } from "../generated/backup.js";
import type { ProtoGrpcType as ClusterProto } from "../generated/cluster.js";
import type { ProtoGrpcType as ConnectionProto } from "../generated/connection.js";
import type { ProtoGrpcType as CopyProto } from "../generated/copy.js";
import type { ProtoGrpcType as FetchProto } from "../generated/fetch.js";
import type { ProtoGrpcType as GroupProto } from "../generated/group.js";
import type { ProtoGrpcType as MqttProto } from "../generated/mqtt.js";
import type { ProtoGrpcType as OperationsProto } from "../generated/operations.js";
import type { ProtoGrpcType as ProduceProto } from "../generated/produce.js";
import type { ProtoGrpcType as QueueProto } from "../generated/queue.js";
import type { ProtoGrpcType as SecurityProto } from "../generated/security.js";
import type { ProtoGrpcType as StatisticsProto } from "../generated/statistics.js";
import type { ProtoGrpcType as TransactionProto } from "../generated/transaction.js";

type Definitions = (AdminProto &
  AmqpProto &
  BackupProto &
  ClusterProto &
  ConnectionProto &
  CopyProto &
  FetchProto &
  GroupProto &
  MqttProto &
  OperationsProto &
  ProduceProto &
  QueueProto &
  SecurityProto &
  StatisticsProto &
  TransactionProto)["quire"]["v1"];

/**
 * A message of the public protocol, as a deserializer returns it (see `messages.ts`). `proto-loader-gen-types` generates its fields and their descriptions from
 * the `.proto` files when the package is built.
 */
export type GeneratedMessage<Name extends keyof Definitions> = Definitions[Name] extends MessageTypeDefinition<infer _, infer Output> ? Decoded<Output> : never;

/** Converts a generated type to the exact type of the deserialized message: with read-only properties, any number for an enum, and a union for a `oneof`. */
export type Decoded<Value> = Value extends number
  ? number
  : Value extends string | boolean | Buffer | null | undefined
    ? Value
    : Value extends readonly (infer Item)[]
      ? readonly Decoded<Item>[]
      : [OneofName<Value>] extends [never]
        ? { readonly [Key in keyof Value as Exclude<Key, OptionalMark>]: Decoded<Value[Key]> }
        : DecodedOneof<Value, OneofName<Value>>;

/** The name of the second property that the generator adds for every `optional` field. */
type OptionalMark = `_${string}`;

/** The name of the property that identifies the sent field of a `oneof`. The type of this property is a union of the names of other properties. */
type OneofName<Value> = {
  [Key in keyof Value]-?: Key extends OptionalMark
    ? never
    : string extends NonNullable<Value[Key]>
      ? never
      : NonNullable<Value[Key]> extends keyof Value
        ? Key
        : never;
}[keyof Value];

type DecodedOneof<Value, Name extends keyof Value> = {
  readonly [Key in keyof Value as Exclude<Key, Name | NonNullable<Value[Name]> | OptionalMark>]: Decoded<Value[Key]>;
} & (
  | {
      [Field in keyof Value & NonNullable<Value[Name]>]: { readonly [Key in Name]: Field } & { readonly [Key in Field]: Decoded<NonNullable<Value[Key]>> };
    }[keyof Value & NonNullable<Value[Name]>]
  | { readonly [Key in Name]?: undefined }
);
