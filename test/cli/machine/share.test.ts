import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import { share } from "../../../src/cli/machine/share.ts";
import { SharedPorts } from "../../../src/cli/machine/shared-ports.ts";
import { UseRelay } from "../../../src/cli/machine/use-relay.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { until } from "../../support/until.ts";

/** Greets each connection. A line on its input makes it use up its file descriptors, and the next one frees them. */
const BROKER = `
  import { closeSync, openSync } from "node:fs";
  import { supervisorPorts } from "${new URL("../../../src/cli/machine/supervisor-ports.ts", import.meta.url)}";
  await supervisorPorts().receiveSockets(process.argv[1], (socket) => socket.end("hello"));
  const held = [];
  process.stdin.on("data", () => {
    if (held.length > 0) for (const descriptor of held.splice(0)) closeSync(descriptor);
    else try { for (;;) held.push(openSync("/dev/null")); } catch {}
    console.log("done");
  });
  console.log("listening");`;

async function brokerBehindPort(context: TestContext) {
  const [port = 0] = await freePorts(1);
  const command = [process.execPath, "--input-type=module", "--eval", BROKER, `127.0.0.1:${port}`];
  const child = spawn("/bin/sh", ["-c", 'ulimit -n 128; exec "$@"', "sh", ...command], {
    stdio: ["pipe", "pipe", "inherit", "ipc"],
  });
  context.after(() => child.kill("SIGKILL"));
  share(child, { ports: new SharedPorts(silentLogger), uses: new UseRelay(systemClock) });
  const { stdin, stdout } = child;
  assert.ok(stdin !== null && stdout !== null);
  await once(stdout, "data");
  const toggleDescriptors = async (): Promise<void> => {
    stdin.write("\n");
    await once(stdout, "data");
  };
  return { child, toggleDescriptors, visit: () => text(connect(port, "127.0.0.1")) };
}

test("a connection on its way to a broker that dies is closed", async (context) => {
  const { child, visit } = await brokerBehindPort(context);
  const send = context.mock.method(child, "send");
  child.kill("SIGSTOP");
  const lost = visit();
  await until(() => send.mock.callCount() > 0);
  child.kill("SIGKILL");
  assert.equal(await lost, "");
});

test("a broker that had no file descriptor left gets connections again", async (context) => {
  const { toggleDescriptors, visit } = await brokerBehindPort(context);
  await toggleDescriptors();
  assert.equal(await visit(), "");
  await toggleDescriptors();
  assert.equal(await visit(), "hello");
});
