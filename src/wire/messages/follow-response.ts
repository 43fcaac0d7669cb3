import type * as messages from "../generated/messages.ts";

export type FollowResponse = messages.FollowResponse & {
  /** Only for the serializer: further records, as slices of `EncodedRecords.bytes`. */
  readonly encodedRecords?: readonly Buffer[];
};
