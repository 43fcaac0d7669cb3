/** The statistics below `$SYS/broker`, with the MQTT topics and formats that Mosquitto's tools expect. */
import type { MqttSummary } from "../../model/descriptions.ts";
import type { WireTraffic } from "../session-port.ts";

export interface BrokerFacts {
  readonly release: string;
  readonly uptimeMs: number;
  readonly wire: WireTraffic;
  readonly received: number;
  readonly delivered: number;
  readonly dropped: number;
}

/** Payloads by MQTT topic. */
export type SysValues = ReadonlyMap<string, string>;

type Table<Facts> = readonly (readonly [name: string, read: (facts: Facts) => string | number | undefined])[];

const OF_BROKER: Table<BrokerFacts> = [
  ["$SYS/broker/version", ({ release }) => `quire version ${release}`],
  ["$SYS/broker/uptime", ({ uptimeMs }) => `${Math.floor(uptimeMs / 1_000)} seconds`],
  ["$SYS/broker/messages/received", ({ wire }) => wire.packetsIn],
  ["$SYS/broker/messages/sent", ({ wire }) => wire.packetsOut],
  ["$SYS/broker/bytes/received", ({ wire }) => wire.bytesIn],
  ["$SYS/broker/bytes/sent", ({ wire }) => wire.bytesOut],
  ["$SYS/broker/publish/messages/received", ({ received }) => received],
  ["$SYS/broker/publish/messages/sent", ({ delivered }) => delivered],
  ["$SYS/broker/publish/messages/dropped", ({ dropped }) => dropped],
];

const OF_CLUSTER: Table<MqttSummary> = [
  ["$SYS/broker/clients/connected", ({ online }) => online],
  ["$SYS/broker/clients/active", ({ online }) => online],
  ["$SYS/broker/clients/disconnected", ({ offline }) => offline],
  ["$SYS/broker/clients/inactive", ({ offline }) => offline],
  ["$SYS/broker/clients/total", ({ online, offline }) => online + offline],
  ["$SYS/broker/subscriptions/count", ({ subscriptions }) => subscriptions],
  ["$SYS/broker/retained messages/count", ({ retained }) => retained],
];

export const CLUSTER_NAMES: readonly string[] = OF_CLUSTER.map(([name]) => name);
export const SYS_NAMES: readonly string[] = [...OF_BROKER.map(([name]) => name), ...CLUSTER_NAMES];

function valuesOf<Facts>(table: Table<Facts>, facts: Facts): SysValues {
  const values = new Map<string, string>();
  for (const [name, read] of table) {
    const value = read(facts);
    if (value !== undefined) values.set(name, String(value));
  }
  return values;
}

export const brokerValues = (facts: BrokerFacts): SysValues => valuesOf(OF_BROKER, facts);

/** A sum without some coordinators would look like a loss of clients, so it has no values. */
export const clusterValues = (summary: MqttSummary): SysValues =>
  summary.unavailableCoordinators.length > 0 ? new Map() : valuesOf(OF_CLUSTER, summary);
