/** Opens TLS connections to one address at a fixed rate, and prints how many completed their handshake. The arguments are the address, the rate and the seconds. */
import { setTimeout as sleep } from "node:timers/promises";
import { connect, createSecureContext } from "node:tls";

const [address = "", perSecond = "", seconds = ""] = process.argv.slice(2);
const [host, port] = address.split(":");
const total = Number(perSecond) * Number(seconds);
// Without the check of the certificate, this process takes less time from the brokers beside it.
const options = { host, port: Number(port), secureContext: createSecureContext({ ca: [] }), rejectUnauthorized: false, ALPNProtocols: ["h2"] };
const beganMs = performance.now();
let [opened, completed] = [0, 0];
while (opened < total) {
  const due = Math.min(total, ((performance.now() - beganMs) * Number(perSecond)) / 1_000);
  for (; opened < due; opened++) {
    const socket = connect(options, () => {
      completed += 1;
      socket.end();
    });
    socket.on("error", () => {}).resume();
  }
  await sleep(5);
}
process.stdout.write(`${opened} opened in ${((performance.now() - beganMs) / 1_000).toFixed(1)} s, ${completed} of them completed by then`, () =>
  process.exit(),
);
