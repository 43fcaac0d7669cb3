/** The messages of quire/v1/copy.proto. */
import type { GeneratedMessage } from "./generated-message.js";

export type ReadCopyRequest = GeneratedMessage<"ReadCopyRequest">;
export type ReadCopyResponse = GeneratedMessage<"ReadCopyResponse">;
export type WriteCopyRequest = GeneratedMessage<"WriteCopyRequest">;
export type WriteCopyResponse = GeneratedMessage<"WriteCopyResponse">;
