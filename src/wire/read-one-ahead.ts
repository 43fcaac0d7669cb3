import type { Readable } from "node:stream";
import { assert } from "../base/assert.ts";

/**
 * Makes a paused call buffer only one message. By default, Node buffers 16 objects of a stream, and a message can have
 * 3 MiB. @grpc/grpc-js 1.14 has no option for this.
 */
export function readOneAhead(call: Readable): void {
  const state: unknown = Reflect.get(call, "_readableState");
  assert(
    typeof state === "object" && state !== null && "highWaterMark" in state,
    "a readable stream has a state with a high-water mark",
  );
  state.highWaterMark = 1;
}
