/** Runs inside RocketMQ's network namespace, and connects the Unix socket `FOLDER/PORT` to each given port. */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { join } from "node:path";

const [folder = "", ...ports] = process.argv.slice(2);
for (const port of ports) {
  const server = createServer((outer) => {
    const inner = connect({ host: "127.0.0.1", port: Number(port), noDelay: true });
    outer.on("error", () => inner.destroy()).pipe(inner);
    inner.on("error", () => outer.destroy()).pipe(outer);
  });
  await once(server.listen(join(folder, port)), "listening");
}
console.log("ready");
process.stdin.on("end", () => process.exit()).resume();
