import type { Writable } from "node:stream";
import { assert } from "../../base/assert.ts";

/** The number of waiting messages from which `write` returns false. */
const WAITING_MESSAGES_MAX = 256;

/**
 * Lets a server's stream pass all waiting messages to HTTP/2 at once.
 *
 * @grpc/grpc-js 1.14 passes on a message only when the one before it has reached the socket, which takes a turn of the
 *   event loop. A busy broker with turns of 50 ms would send 20 messages a second on a stream, although a subscriber of
 *   300 partitions needs one for each.
 */
export function writeTogether(call: Writable): void {
  const state: unknown = Reflect.get(call, "_writableState");
  assert(
    typeof state === "object" && state !== null && "highWaterMark" in state,
    "a writable stream has a state with a high-water mark",
  );
  state.highWaterMark = WAITING_MESSAGES_MAX;
  call._writev = (messages, done) => {
    const last = messages.at(-1);
    // HTTP/2 completes the writes in order, and a failure ends the call.
    for (const message of messages) call._write(message.chunk, message.encoding, message === last ? done : ignore);
  };
}

const ignore = (): void => {};
