import { join } from "node:path";
import { Program } from "../../support/outside-clients/program.ts";
import { until } from "../../support/until.ts";
import { startRocketmq } from "../rocketmq-server.ts";
import { BODY_BYTES_MAX, CHECK_MS, DELAY_LEVELS, INVISIBLE_MS_MIN, TIMER_PRECISION_MS } from "./settings.ts";

export const PORTS = { nameServer: "9876", broker: "10911", proxy: "8081" } as const;

/**
 * Starts RocketMQ under Quire's broker name, with a Unix socket in the folder for each port. It also ends with this
 * process.
 */
export async function startOriginal(folder: string): Promise<AsyncDisposable> {
  const server = await startRocketmq({
    folder,
    topics: [],
    groups: [],
    settings: {
      brokerName: "quire",
      brokerClusterName: "quire",
      autoCreateTopicEnable: false,
      enableMixedMessageType: true,
      // By default, the broker refuses sends that have waited for 200 ms, which happens on a busy machine.
      brokerFastFailureEnable: false,
      osPageCacheBusyTimeOutMills: 600_000,
      maxMessageSize: BODY_BYTES_MAX,
      messageDelayLevel: DELAY_LEVELS,
      timerPrecisionMs: TIMER_PRECISION_MS,
      timerFlushIntervalMs: 600_000,
      transactionTimeOut: CHECK_MS,
      transactionCheckInterval: CHECK_MS,
    },
    proxySettings: {
      rocketMQClusterName: "quire",
      maxMessageSize: BODY_BYTES_MAX,
      minInvisibleTimeMillsForRecv: INVISIBLE_MS_MIN,
      grpcClientConsumerMinLongPollingTimeoutMillis: 0,
    },
    javaFlags: ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"],
  });
  const script = join(import.meta.dirname, "relay-program.ts");
  const command = [...server.enter, process.execPath, script, folder, ...Object.values(PORTS)];
  const relay = new Program("relay", command, join(folder, "relay.log"), {});
  await until(() => {
    relay.assertNotCrashed();
    return relay.lines.includes("ready");
  }, "the relay listens");
  return { [Symbol.asyncDispose]: () => relay.kill().then(server[Symbol.asyncDispose]) };
}
