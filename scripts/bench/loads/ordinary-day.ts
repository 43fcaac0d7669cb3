/** A lightly loaded cluster: 300 acknowledged messages of 1 KiB a second, to six queues or partitions. */
import { setTimeout as sleep } from "node:timers/promises";
import { startCluster } from "../cluster.ts";
import { cpuLabel, cpuMeter } from "../costs.ts";
import { startNats } from "../peers/mqtt-servers.ts";
import { startRabbitmq } from "../peers/rabbitmq.ts";
import { childrenOf, cpuUsOf, memoryBytesOf } from "../process-usage.ts";
import { startWorker } from "../programs.ts";
import { type Load, type Meter, type Scenario, type Setup, type Turn, type Work, warmUp } from "../scenario.ts";
import type { DayCalls, NodeProtocol } from "./day-program.ts";
import { goObstacle, startPacedClients } from "./go-clients.ts";
import { type KafkaLoad, onKafka, onQuire } from "./kafka-brokers.ts";
import { startClients as startMqttClients, startQuire as startMqttQuire } from "./mqtt.ts";
import { type RocketmqLoad, rocketmqScenario } from "./rocketmq.ts";

const RATE = 300;
/** Traced brokers are slow, and each message must end before the next begins. */
const TRACED_RATE = 60;
const LANES = 6;
const TOPIC = "day";
const TURN_SECONDS = 15;
/** At this rate, V8 and Java need many seconds until they compile a function. */
const WARM_UP_SECONDS = 60;
const JAVA_WARM_UP_SECONDS = 180;
/** The work that follows the last message ends in this share of a turn, and the rest is measured for the next one. */
const SETTLE_SHARE = 0.2;
const REST_SHARE = 0.4;

export interface DayPlan {
  readonly addresses: readonly string[];
  readonly rate: number;
  /** The number of queues or partitions. */
  readonly lanes: number;
  /** The module of Quire's client, and the topic that it uses. */
  readonly client: string;
  readonly topic: string;
}

/** The answer of each client program. The latency begins with the send. */
export interface DayTurn {
  readonly count: number;
  readonly deliveryMs: Readonly<Record<"p50" | "p99", number>>;
}

const rateOf = ({ isTraced }: Setup): number => (isTraced ? TRACED_RATE : RATE);

const workOf = ({ count, deliveryMs }: DayTurn): Work => ({
  count,
  figures: { "delivery, p50, ms": deliveryMs.p50, "delivery, p99, ms": deliveryMs.p99 },
});

/** Child processes, such as Quire's databases, count with their CPU time and with the memory that they do not share. */
function dayMeter(meter: Meter, turnMs: number): Meter {
  return async (work) => {
    const servers = meter.pids?.() ?? [];
    const children = childrenOf(servers);
    const cpuUs = (): number => cpuUsOf([...servers, ...children]);
    let messageUs = Number.NaN;
    const figures = await meter(async () => {
      const beforeUs = cpuUs();
      const done = await work();
      messageUs = (cpuUs() - beforeUs) / done.count;
      return done;
    });
    const serverBytes = memoryBytesOf(servers, "VmRSS");
    const childBytes = memoryBytesOf(children, "RssAnon");
    await sleep(SETTLE_SHARE * turnMs);
    const beforeRestUs = cpuUs();
    await sleep(REST_SHARE * turnMs);
    return {
      "delivery, p50, ms": Number.NaN,
      "delivery, p99, ms": Number.NaN,
      [cpuLabel("message")]: messageUs,
      "memory of all brokers, MB": (serverBytes + childBytes) / 1e6,
      "memory without child processes, MB": serverBytes / 1e6,
      "CPU of all brokers at rest, % of a core": (cpuUs() - beforeRestUs) / (10 * REST_SHARE * turnMs),
      ...Object.fromEntries(Object.entries(figures).filter(([label]) => !label.startsWith(cpuLabel("")))),
    };
  };
}

function warmUpDay(setup: Setup, meter: Meter, warmUpSeconds: number, run: (ms: number) => Promise<DayTurn>) {
  const turnSeconds = setup.turnSeconds ?? TURN_SECONDS;
  return warmUp(
    { ...setup, turnSeconds },
    { warmUpSeconds, meter: dayMeter(meter, 1_000 * turnSeconds), run: async (ms) => workOf(await run(ms)) },
  );
}

async function inNode(setup: Setup, protocol: NodeProtocol, addresses: readonly string[], meter: Meter): Promise<Turn> {
  const clients = startWorker<DayCalls>(new URL("day-program.ts", import.meta.url), "clients");
  const plan = { addresses, rate: rateOf(setup), lanes: LANES, client: setup.build.client, topic: TOPIC };
  await clients.call("start", protocol, plan);
  return await warmUpDay(setup, meter, WARM_UP_SECONDS, (durationMs) => clients.call("run", durationMs));
}

const inGo =
  (warmUpSeconds: number): KafkaLoad =>
  async (setup, brokers) =>
    await warmUpDay(setup, brokers.meter, warmUpSeconds, await startPacedClients(setup, brokers, rateOf(setup)));

const inJava: RocketmqLoad = (setup, meter, ask) =>
  warmUpDay(setup, meter, JAVA_WARM_UP_SECONDS, (durationMs) => ask(`${durationMs} ${rateOf(setup)}`));

const overMqtt =
  (start: typeof startNats): Load =>
  async (setup) => {
    const { addresses, meter } = await start(setup);
    // This waits until the servers accept sessions.
    (await startMqttClients(addresses)).kill();
    return await inNode(setup, "mqtt", addresses, meter);
  };

const kafka = onKafka(inGo(JAVA_WARM_UP_SECONDS));

export const ordinaryDays = {
  "day-grpc": {
    title: "An ordinary day, 300 messages a second: Quire's client",
    async load(setup) {
      const cluster = await startCluster(setup);
      await cluster.createTopic(TOPIC, { partitions: LANES });
      return await inNode(setup, "grpc", cluster.local.addresses, cluster.meter("message"));
    },
    peers: { kafka },
    obstacle: (peer, setup) => peer && goObstacle(peer, setup),
  },
  "day-kafka": {
    title: "An ordinary day: Kafka",
    load: onQuire(inGo(JAVA_WARM_UP_SECONDS)),
    peers: { kafka },
    obstacle: goObstacle,
  },
  "day-amqp": {
    title: "An ordinary day: AMQP",
    async load(setup) {
      const cluster = await startCluster(setup, { listenerPortBases: { amqp: "free" } });
      return await inNode(setup, "amqp", cluster.local.listenerAddresses("amqp"), cluster.meter("message"));
    },
    peers: {
      async rabbitmq(setup) {
        const { addresses, processes } = await startRabbitmq(setup);
        return await inNode(setup, "amqp", addresses, cpuMeter(processes, "message"));
      },
    },
  },
  "day-mqtt": { title: "An ordinary day: MQTT", load: overMqtt(startMqttQuire), peers: { nats: overMqtt(startNats) } },
  "day-rocketmq": { title: "An ordinary day: RocketMQ over gRPC", ...rocketmqScenario("rocketmq", inJava) },
  "day-remoting": {
    title: "An ordinary day: RocketMQ over Remoting",
    ...rocketmqScenario("rocketmq-remoting", inJava),
  },
} satisfies Record<string, Scenario>;
