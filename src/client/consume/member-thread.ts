/**
 * The program of the thread that runs the group members of a client. The members send heartbeats even while a handler
 * blocks the main thread.
 */
import { parentPort } from "node:worker_threads";
import { assert } from "../../base/assert.js";
import { systemClock, systemRandom } from "../../base/system-ports.js";
import { dialHttp2 } from "../../wire/http2/http2-channel.js";
import { LocalMemberHost } from "./local-member-host.js";
import type { MemberHostMessage } from "./member-messages.js";

const port = parentPort;
assert(port !== null, "this program runs in a worker thread");
const host = new LocalMemberHost({ clock: systemClock, random: systemRandom, dial: dialHttp2 }, (event) =>
  port.postMessage(event),
);
port.on("message", (message: MemberHostMessage) => host.post(message));
