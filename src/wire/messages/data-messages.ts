/** The messages of quire/v1/produce.proto and quire/v1/fetch.proto that have no hand-written codec. */
import type { GeneratedMessage } from "./generated-message.js";

export type AppendRequest = GeneratedMessage<"AppendRequest">;
export type AppendRecord = GeneratedMessage<"AppendRecord">;
export type AppendResponse = GeneratedMessage<"AppendResponse">;
export type AppendedRecord = GeneratedMessage<"AppendedRecord">;
export type AppendedPart = GeneratedMessage<"AppendedPart">;
export type SendRequest = GeneratedMessage<"SendRequest">;
export type SendResponse = GeneratedMessage<"SendResponse">;
export type InitProducerRequest = GeneratedMessage<"InitProducerRequest">;
export type InitProducerResponse = GeneratedMessage<"InitProducerResponse">;
export type ListOffsetsRequest = GeneratedMessage<"ListOffsetsRequest">;
export type ListOffsetsResponse = GeneratedMessage<"ListOffsetsResponse">;
export type OffsetAnswer = GeneratedMessage<"OffsetAnswer">;
export type FollowRequest = GeneratedMessage<"FollowRequest">;
export type FollowResponse = GeneratedMessage<"FollowResponse"> & {
  /** Only for the serializer: further records, as slices of `EncodedRecords.bytes`. */
  readonly encodedRecords?: readonly Buffer[];
};
