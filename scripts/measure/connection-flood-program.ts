/**
 * Opens TLS connections to one address at a fixed rate, and prints what became of them. The arguments are the address, the rate and the seconds.
 *
 * One core cannot make a thousand whole handshakes in a second. Nine of ten connections therefore repeat a recorded first message, and close after the
 * broker's answer, for which it computes its key exchange and its signature as usual.
 */
import { once } from "node:events";
import { type AddressInfo, connect as connectTcp, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, createSecureContext } from "node:tls";

const [address = "", perSecond = "", seconds = ""] = process.argv.slice(2);
const [host = "", port] = address.split(":");
const options = { host, port: Number(port), secureContext: createSecureContext({ ca: [] }), rejectUnauthorized: false, ALPNProtocols: ["h2"] };
const hello = await recordHello();
const total = Number(perSecond) * Number(seconds);
const beganMs = performance.now();
let [opened, answered] = [0, 0];
while (opened < total) {
  const due = Math.min(total, ((performance.now() - beganMs) * Number(perSecond)) / 1_000);
  for (; opened < due; opened++) open(opened % 10 === 0);
  await sleep(5);
}
process.stdout.write(`${opened} opened in ${((performance.now() - beganMs) / 1_000).toFixed(1)} s, ${answered} of them answered by then`, () => process.exit());

function open(isWhole: boolean): void {
  const socket = isWhole ? connect(options) : connectTcp(options, () => socket.write(hello));
  socket.once(isWhole ? "secureConnect" : "data", () => {
    answered += 1;
    socket.destroy();
  });
  socket.on("error", () => {});
}

async function recordHello(): Promise<Buffer> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  connect({ ...options, host: "127.0.0.1", port: (server.address() as AddressInfo).port }).on("error", () => {});
  const [socket] = await once(server, "connection");
  const [bytes] = await once(socket, "data");
  return bytes;
}
