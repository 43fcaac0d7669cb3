/**
 * The program of the thread that runs the group members of a client. The members send heartbeats even while a handler
 * blocks the main thread.
 */
import { parentPort } from "node:worker_threads";
import { assert } from "../../base/assert.ts";
import { systemClock, systemRandom } from "../../base/system-ports.ts";
import { dialHttp2 } from "../../wire/http2/http2-channel.ts";
import { LocalMemberHost } from "./local-member-host.ts";
import type { MemberHostMessage } from "./member-messages.ts";

const port = parentPort;
assert(port !== null, "this program runs in a worker thread");
const host = new LocalMemberHost({ clock: systemClock, random: systemRandom, dial: dialHttp2 }, (event) =>
  port.postMessage(event),
);
port.on("message", (message: MemberHostMessage) => host.post(message));
