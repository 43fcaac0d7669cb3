import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { resolve } from "../../../src/node/settings.ts";
import { portsOf } from "../../../src/server/config/ports-of.ts";
import { ProtocolGate } from "../../../src/wire/wrong-port/protocol-gate.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { recordingLogger } from "../../support/recording-logger.ts";

const KAFKA_FLAGS = { "kafka-listen": "127.0.0.1:9092", "kafka-advertise": "localhost:19092" };
export const GET = "GET / HTTP/1.1\r\n\r\n";

/** A gate before a server that echoes. */
export async function listen(t: TestContext, name: string, flags: Readonly<Record<string, string>> = {}) {
  const ports = portsOf(resolve({ flags: { ...KAFKA_FLAGS, ...flags } }).config);
  const clock = new FakeClock();
  const warnings: string[] = [];
  const gate = new ProtocolGate({ name, ports, clock, logger: recordingLogger(warnings) });
  const server = createServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket));
  gate.guard(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    gate.close();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const open = () => connect(port, "127.0.0.1");
  return { clock, warnings, gate, port, open, ask: (bytes: string | Buffer) => text(open().end(bytes)) };
}
