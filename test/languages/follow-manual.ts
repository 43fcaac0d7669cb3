/**
 * `npm run suite clients languages` runs all commands of proto/README.md in a copy of proto/, against a broker.
 * It skips languages whose tools are missing or cannot be downloaded.
 */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { after, before, type TestContext, test } from "node:test";
import { stripVTControlCharacters } from "node:util";
import { holderFiles } from "../../src/cli/certs/certificate-folder.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { protoRoot } from "../support/load-proto.ts";
import { TcpProxy } from "../support/tcp-proxy.ts";
import { withSecuredCluster } from "../support/with-secured-cluster.ts";
import { methodExamples } from "../system/method-examples.ts";
import { TestCluster } from "../system/test-cluster.ts";

const GRPCURL = "github.com/fullstorydev/grpcurl/cmd/grpcurl@v1.9.4";
const COMMAND_MS_MAX = 600_000;
const buf = resolve("node_modules/.bin/buf");
const folder = mkdtempSync(join(tmpdir(), "quire-languages-"));
const bin = join(folder, "bin");
const env = {
  ...process.env,
  GOBIN: bin,
  PATH: [bin, join(folder, "venv", "bin"), process.env["PATH"]].join(delimiter),
};
let cluster: TestCluster;
/** Replaces the addresses of the manual. The first one belongs to no broker. */
const addresses = new Map<string, string>();

/** Returns why a test that needs the tool is skipped, or false. */
function lacks(tool: string): false | string {
  return spawnSync("which", [tool], { env }).status !== 0 && `this machine has no ${tool}`;
}

before(async () => {
  cpSync(protoRoot, join(folder, "proto"), { recursive: true });
  mkdirSync(bin);
  if (lacks("protoc"))
    writeFileSync(join(bin, "protoc"), `#!/bin/sh\nexec ${buf} alpha protoc "$@"\n`, { mode: 0o755 });
  cluster = await TestCluster.start({ brokers: 1 });
  const [broker = ""] = cluster.addresses;
  const [closed] = await freePorts(1);
  for (const [at, address] of [`127.0.0.1:${closed}`, broker, broker].entries())
    addresses.set(`127.0.0.1:970${at + 1}`, address);
  const quire = await cluster.connect();
  await quire.topic("greetings").create();
});
after(() => cluster[Symbol.asyncDispose]());
process.once("exit", () => rmSync(folder, { recursive: true, force: true }));

const hasStubs = (language: string): boolean => existsSync(join(folder, "proto", "examples", language, "quire"));

/** Returns the commands below a heading of the manual, or of another page. */
function commandsOf(heading: string, page = join(protoRoot, "README.md")): string[] {
  const [, section = ""] = readFileSync(page, "utf8").split(`\n## ${heading}\n`);
  const blocks = (section.split("\n## ")[0] ?? "").matchAll(/```sh\n(.*?)```/gs);
  return [...blocks].flatMap(([, block = ""]) => block.trim().split("\n"));
}

/** Matches the error messages of failed downloads. */
const DOWNLOAD_FAILED =
  /Could not (transfer|find|resolve)|No matching distribution|Max retries|Read timed out|(Get "|reading )https:|requires go >=/;

/**
 * Runs a command and returns its output. If a download fails or takes too long, skips the test and returns undefined.
 */
async function run(context: TestContext, command: string, cwd: string): Promise<string | undefined> {
  const process = spawn("bash", ["-c", command], {
    cwd,
    env,
    timeout: COMMAND_MS_MAX,
    stdio: ["ignore", "pipe", "pipe"],
  });
  let output = "";
  for (const stream of [process.stdout, process.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => (output += text));
  const code = await new Promise((done) => process.once("close", done));
  if (code === 0) return output;
  // Only downloads and compilers can take so long, because the programs have deadlines.
  const failure =
    code === null
      ? `took longer than ${COMMAND_MS_MAX / 60_000} minutes`
      : output.split("\n").find((line) => DOWNLOAD_FAILED.test(line));
  assert.ok(failure !== undefined, `${command} failed:\n${output}`);
  context.skip(`${command}: ${failure}`);
  return undefined;
}

/**
 * Runs the commands of a section, and checks the output of the last one, which is the example program. Returns false if
 * the test was skipped.
 */
async function followManual(context: TestContext, language: string): Promise<boolean> {
  let output: string | undefined;
  for (const command of commandsOf(language)) {
    const local = command.replaceAll(/127\.0\.0\.1:970\d/g, (address) => addresses.get(address) ?? address);
    output = await run(context, local, join(folder, "proto", "examples", language.toLowerCase()));
    if (output === undefined) return false;
  }
  const name = language.toLowerCase();
  assert.match(
    output ?? "",
    new RegExp(
      `TOPIC_ALREADY_EXISTS: greetings\nwritten: partition 0, offset (\\d+), on disk on 1 brokers\nread: offset \\1, ${name}: hello`,
    ),
  );
  return true;
}

test("the Python example works next to Google's packages, which define google/rpc too, and with a broker down", {
  skip: lacks("python3"),
}, async (context) => {
  if ((await run(context, "python3 -m venv venv", folder)) === undefined || !(await followManual(context, "Python")))
    return;
  for (const [section, output] of Object.entries({
    Jobs: /^job 0, attempt 1: hello$/m,
    Transactions: /^committed HELLO at offset 0$/m,
  })) {
    const [example = ""] = commandsOf(section).map((command) =>
      command.replace(/127\.0\.0\.1:970\d/g, (address) => addresses.get(address) ?? address),
    );
    assert.match((await run(context, example, join(folder, "proto", "examples", "python"))) ?? "", output);
  }
  const theirs = `"$(python -c 'import os, google.rpc.status_pb2 as status; print(os.path.dirname(status.__file__))')"`;
  const copies = `mkdir -p theirs/google/rpc ours && cp ${theirs}/{status,error_details}.proto theirs/google/rpc && cp -r proto/google ours`;
  await run(context, `${copies} && ${buf} breaking theirs --against ours`, folder);
});

test("a Python program logs in over TLS, and meets each refusal of a secured cluster", {
  skip: lacks("python3"),
}, async (context) => {
  const examples = join(folder, "proto", "examples", "python");
  if (!existsSync(join(examples, "quire"))) return context.skip("the stubs for Python were not generated");
  await withSecuredCluster("logins", async ({ cluster: { addresses: brokers }, admin, caFile, certificateFolder }) => {
    await admin.security.createUser("billing");
    const { secret } = await admin.security.createToken({ user: "billing" });
    const [example = ""] = commandsOf("Logins").map((command) =>
      command.replace("broker-1.example:9701", brokers[0] ?? "").replace("ca.crt", caFile),
    );
    assert.equal(
      await run(context, example.replace("quire_…", secret), examples),
      "logged in as billing with a token\n",
    );
    const filesOf = (user: string) => holderFiles(certificateFolder, { kind: "user", name: user });
    const forbidden = methodExamples(1).flatMap(([method, request, needs]) =>
      needs.length > 0 && !("namedProducerId" in request) ? [[method, request]] : [],
    );
    const given = { brokers, caFile, admin: filesOf("admin"), stranger: filesOf("stranger"), forbidden };
    writeFileSync(join(examples, "given.json"), JSON.stringify(given, inProtobufJson));
    cpSync(join(protoRoot, "..", "test", "languages", "refusals.py"), join(examples, "refusals.py"));
    assert.match(
      (await run(context, "python refusals.py given.json", examples)) ?? "",
      /forbidden requests were refused by each broker/,
    );
  });
});

/** Writes bytes and field masks in the JSON form of Protobuf. */
function inProtobufJson(key: string, value: { readonly type?: string; readonly data: number[] }): unknown {
  if (key === "updateMask") return "settings.retentionMs";
  return value?.type === "Buffer" ? Buffer.from(value.data).toString("base64") : value;
}

test("the Go example works next to Google's packages and with a broker down", {
  skip: lacks("go"),
}, async (context) => {
  await followManual(context, "Go");
});

test("Python and Go programs send, follow and work in the partitions of three brokers, of which they reach one", {
  skip: lacks("python3") || lacks("go"),
}, async (context) => {
  if (!hasStubs("python") || !hasStubs("go")) return context.skip("the stubs for Python and Go were not generated");
  const closed = await freePorts(3);
  await using three = await InProcessCluster.start({
    flagsOf: (nodeId) => ["--advertise", `127.0.0.1:${closed[nodeId - 1]}`],
  });
  await three.untilComplete();
  const followed = Array.from({ length: 10 }, (_, at) => `eu.${10 * at}`).sort();
  for (const [at, language] of ["python", "go"].entries()) {
    const command = commandsOf("Streams")[at]?.replace("127.0.0.1:9701", three.addresses[at] ?? "");
    const output = await run(context, `timeout 300 ${command}`, join(folder, "proto", "examples", language));
    assert.equal(output, `sent 100 records\nfollowed ${followed.join(" ")}\nfinished 100 jobs\n`);
  }
});

test("a Python and a Go service work beside a TypeScript one, twice", {
  skip: lacks("python3") || lacks("go"),
}, async (context) => {
  if (!hasStubs("python") || !hasStubs("go")) return context.skip("the stubs for Python and Go were not generated");
  for (const name of ["examples", "python", "package.json", "LICENSE"])
    cpSync(name, join(folder, name), { recursive: true });
  const [install = "", build = "", shop = ""] = commandsOf("Three languages", "examples/README.md");
  if ((await run(context, `${install} && ${build}`, folder)) === undefined) return;
  // The shop stays in the clone, where it finds the package. It is killed before `run` would take a hang for a slow
  // download.
  const command = `QUIRE_BROKERS=${cluster.addresses.join(",")} ${shop.replace("node examples", `timeout 120 node ${resolve("examples")}`)}`;
  const story = [
    "TypeScript: ordered a teapot",
    "Python:     40 euros look fine",
    "Go:         packed the teapot",
    "TypeScript: the teapot is on its way",
    "TypeScript: ordered a piano",
    "Python:     9000 euros look suspicious",
    "TypeScript: the piano is refused",
  ];
  for (let runs = 0; runs < 2; runs++) assert.equal(await run(context, command, folder), `${story.join("\n")}\n`);
});

test("the Java example works next to Google's packages and with a broker down", {
  skip: lacks("mvn"),
}, async (context) => {
  await followManual(context, "Java");
});

for (const [at, language] of ["go", "java"].entries()) {
  test(`the ${language} consumer continues after its connection goes silent, and commits when it stops`, {
    skip: lacks(language === "go" ? "go" : "mvn"),
  }, async (context) => {
    const cwd = join(folder, "proto", "examples", language);
    if (!existsSync(join(cwd, language === "go" ? "quire" : "target/classes")))
      return context.skip("the stubs were not generated");
    const quire = await cluster.connect();
    const proxy = await TcpProxy.start(Number(cluster.addresses[0]?.split(":")[1]));
    const command = commandsOf("Consumer groups")[at]?.replace(/127\.0\.0\.1:9701.*/, proxy.address) ?? "";
    // Ctrl-C reaches the whole process group, in which the program is a child of its build tool.
    const program = spawn("bash", ["-c", command], { cwd, env, detached: true, stdio: ["ignore", "pipe", "inherit"] });
    const closed = once(program, "close");
    const signal = (name: NodeJS.Signals): unknown => process.kill(-(program.pid as number), name);
    context.after(async () => {
      if (program.exitCode === null && program.signalCode === null) signal("SIGKILL");
      await proxy.close();
    });
    let output = "";
    program.stdout.setEncoding("utf8").on("data", (text: string) => (output += text));
    const receives = async (value: string): Promise<void> => {
      await quire.topic("greetings").send(value);
      while (!output.includes(value))
        await once(program.stdout, "data", { signal: AbortSignal.timeout(COMMAND_MS_MAX) });
    };

    await receives(`before ${language}`);
    proxy.silence();
    await receives(`after ${language}`);
    signal("SIGINT");
    await closed;

    // Maven resets the colors when it is interrupted.
    const lines = stripVTControlCharacters(output).trim().split("\n");
    assert.deepEqual([new Set(lines).size, lines.at(-1)], [lines.length, "left the group"]);
    const { members, partitions } = await quire.groups().describe(`${language}-readers`);
    assert.deepEqual([members, partitions.map(({ lag }) => lag)], [0, [0]]);
  });
}

test("grpcurl can call every service", { skip: lacks("grpcurl") && lacks("go") }, async (context) => {
  if (lacks("grpcurl") && (await run(context, `go install ${GRPCURL}`, folder)) === undefined) return;
  const broker = cluster.addresses[0] ?? "";
  const commands = commandsOf("From a shell").map((command) => command.replace("127.0.0.1:9701", broker));
  const others = [
    "quire.v1.ClusterService/GetMetadata",
    "quire.v1.GroupService/ListGroups",
    "grpc.health.v1.Health/Check",
  ];
  const outputs: string[] = [];
  for (const command of [...commands, ...others.map((method) => `grpcurl -plaintext ${broker} ${method}`)]) {
    outputs.push((await run(context, command, folder)) ?? "");
  }
  const isCalled = (service: string): boolean => [...commands, ...others].some((call) => call.includes(`${service}/`));
  const services = outputs[0]?.trim().split("\n") ?? [];
  assert.deepEqual([services.length, services.filter((service) => !isCalled(service))], [16, []]);
  assert.equal(JSON.parse(outputs[commands.length - 1] ?? "").batches[0].recordCount, 1);
});
