/**
 * Starts the real RocketMQ, for comparisons and benchmarks. Its ports bind to all addresses, so it gets a network
 * namespace that has only loopback.
 */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { mavenJars } from "../support/outside-clients/installation.ts";
import { Program } from "../support/outside-clients/program.ts";
import { sourceOf } from "./source-of.ts";

export const ROCKETMQ = mavenJars(sourceOf("java/pom.xml"), "rocketmq", "5.5.1", sourceOf("java/RocketmqServer.java"));

/** The start takes about 30 seconds of CPU time. */
const START_MS_MAX = 600_000;

export interface TopicPlan {
  readonly name: string;
  readonly type: "NORMAL" | "FIFO" | "DELAY" | "TRANSACTION";
  readonly queues: number;
}

export interface GroupPlan {
  readonly name: string;
  readonly fifo?: boolean;
  readonly retry?: { readonly attempts: number; readonly delayMs: number };
  /** The form in which clients get `retry`. Default: EXPONENTIAL. */
  readonly backoff?: "EXPONENTIAL" | "CUSTOMIZED";
}

export interface AccessKey {
  readonly id: string;
  readonly secret: string;
}

interface ServerOptions {
  /** Gets the settings, data and logs. The caller removes it. */
  readonly folder: string;
  readonly topics: readonly TopicPlan[];
  readonly groups: readonly GroupPlan[];
  readonly syncFlush?: boolean;
  /** With a key, every call needs a signature. */
  readonly key?: AccessKey;
  /** Further entries of broker.conf. */
  readonly settings?: Readonly<Record<string, string | number | boolean>>;
  /** Further entries of rmq-proxy.json. */
  readonly proxySettings?: Readonly<Record<string, string | number | boolean>>;
  readonly javaFlags?: readonly string[];
}

interface JavaProcess extends AsyncDisposable {
  readonly pid: number;
}

interface RocketmqServer extends JavaProcess {
  /** Valid inside the namespace. */
  readonly address: string;
  /** For Remoting clients. Valid inside the namespace. */
  readonly nameServer: string;
  /** The prefix of a command that runs inside the namespace. */
  readonly enter: readonly string[];
}

/** Needs `ROCKETMQ.install()`, and Linux with `unshare`, `nsenter` and `ip`. The server also ends with this process. */
export async function startRocketmq(options: ServerOptions): Promise<RocketmqServer> {
  const server = await startJava(["unshare", "--map-root-user", "--net"], "master", options);
  const enter = ["nsenter", `--target=${server.pid}`, "--user", "--net", "--preserve-credentials"];
  return { ...server, address: "127.0.0.1:8081", nameServer: "127.0.0.1:9876", enter };
}

/** Starts a second broker, which copies the log of the first. It may connect some seconds later. */
export function startReplica({ enter }: RocketmqServer, options: ServerOptions): Promise<JavaProcess> {
  const settings = { ...options.settings, brokerRole: "SLAVE", brokerId: 1, listenPort: 10_921 };
  return startJava(enter, "replica", { ...options, settings });
}

async function startJava(
  enter: readonly string[],
  role: "master" | "replica",
  options: ServerOptions,
): Promise<JavaProcess> {
  const { folder, javaFlags = [] } = options;
  for (const [file, text] of Object.entries(filesOf(options))) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text);
  }
  const command = [
    ...[...enter, "sh", "-c", 'echo $$ && ip link set lo up && exec "$@"', "sh"],
    ...[
      "java",
      "-Xmx2g",
      "-XX:-UsePerfData",
      `-Duser.home=${folder}`,
      `-Djava.io.tmpdir=${folder}`,
      `-Djdk.net.hosts.file=${join(folder, "hosts")}`,
    ],
    ...["java.nio", "sun.nio.ch", "jdk.internal.ref"].map((name) => `--add-opens=java.base/${name}=ALL-UNNAMED`),
    ...[...javaFlags, "-cp", [ROCKETMQ.folder, join(ROCKETMQ.folder, "*")].join(delimiter), "RocketmqServer", role],
  ];
  const program = new Program("RocketMQ", command, join(folder, "rocketmq.log"), {
    cwd: folder,
    env: { ROCKETMQ_HOME: folder },
  });
  // This runs before the caller's own handler removes the folder.
  process.prependOnceListener("exit", () => void program.kill());
  try {
    for (const endMs = performance.now() + START_MS_MAX; !program.lines.includes("ready"); await sleep(200)) {
      program.assertNotCrashed();
      assert.ok(performance.now() < endMs, `RocketMQ has not started; ${program.lastOutput}`);
    }
  } catch (error) {
    await program.kill();
    throw error;
  }
  return { pid: Number(program.lines[0]), [Symbol.asyncDispose]: () => program.kill() };
}

/** Topics and groups go into the broker's own files, which saves the start of its admin tool. */
function filesOf({ topics, groups, syncFlush, key, settings, proxySettings }: ServerOptions): Record<string, string> {
  const users = key && {
    authenticationEnabled: true,
    innerClientAuthenticationCredentials: JSON.stringify({ accessKey: key.id, secretKey: key.secret }),
    authenticationMetadataProvider:
      "org.apache.rocketmq.auth.authentication.provider.LocalAuthenticationMetadataProvider",
    initAuthenticationUser: JSON.stringify({ username: key.id, password: key.secret }),
  };
  const broker = {
    brokerName: "broker",
    brokerIP1: "127.0.0.1",
    flushDiskType: syncFlush ? "SYNC_FLUSH" : "ASYNC_FLUSH",
    enablePropertyFilter: true,
    recallMessageEnable: true,
    ...users,
    ...settings,
  };
  // With the broker's name, the proxy shares the broker's table of users.
  const proxy = { proxyName: "broker", localServeAddr: "127.0.0.1", ...users, ...proxySettings };
  const topicOf = ({ name, type, queues }: TopicPlan) => ({
    topicName: name,
    readQueueNums: queues,
    writeQueueNums: queues,
    attributes: { "message.type": type },
  });
  const groupOf = ({ name, fifo = false, retry, backoff = "EXPONENTIAL" }: GroupPlan) => ({
    groupName: name,
    consumeMessageOrderly: fifo,
    ...(retry && {
      retryMaxTimes: retry.attempts - 1,
      groupRetryPolicy: {
        type: backoff,
        customizedRetryPolicy: { next: [retry.delayMs] },
        exponentialRetryPolicy: { initial: retry.delayMs, max: retry.delayMs, multiplier: 2 },
      },
    }),
  });
  return {
    // Java looks up the name of its host, and the namespace has no DNS.
    hosts: `127.0.0.1 localhost ${hostname()}\n`,
    "conf/broker.conf": Object.entries(broker)
      .map(([name, value]) => `${name}=${value}\n`)
      .join(""),
    "conf/rmq-proxy.json": JSON.stringify(proxy),
    "store/config/topics.json": JSON.stringify({
      topicConfigTable: Object.fromEntries(topics.map((topic) => [topic.name, topicOf(topic)])),
    }),
    "store/config/subscriptionGroup.json": JSON.stringify({
      subscriptionGroupTable: Object.fromEntries(groups.map((group) => [group.name, groupOf(group)])),
    }),
  };
}
