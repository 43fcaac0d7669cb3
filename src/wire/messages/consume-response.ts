import type * as messages from "../generated/messages.ts";

export type ConsumeResponse = messages.ConsumeResponse & {
  /** Only for the serializer: further records, as slices of `EncodedRecords.bytes`. */
  readonly encodedRecords?: readonly Buffer[];
};
