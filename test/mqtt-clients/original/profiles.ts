import { MIB } from "../../../src/base/limits.ts";

/** Settings of Quire, and those of Mosquitto that mean the same. */
export interface Profile {
  readonly title: string;
  readonly seeds: string;
  readonly quireFlags: readonly string[];
  readonly mosquittoLines: readonly string[];
  /** The messages in flight to a client without a Receive Maximum, if both brokers have the same limit. */
  readonly window: number | undefined;
  readonly packetBytesMax: number;
  /** A filter for a topic with three partitions. */
  readonly mappedFilter: string | undefined;
  /** Mosquitto's ACL file, which `quire mqtt import` converts. */
  readonly aclLines?: readonly string[];
}

export const ANONYMOUS_USER = "guest";

const WINDOW = 20;
const PACKET_BYTES_MAX = 200_000;

export const DEFAULT_PROFILE: Profile = {
  title: "default settings",
  seeds: "1-70",
  quireFlags: [],
  mosquittoLines: [],
  window: undefined,
  packetBytesMax: 2 * MIB,
  mappedFilter: undefined,
};

export const PROFILES: readonly Profile[] = [
  DEFAULT_PROFILE,
  {
    title: "matching limits and a mapping",
    seeds: "101-170",
    quireFlags: [
      ["--mqtt-inflight-max", `${WINDOW}`],
      ["--mqtt-receive-max", `${WINDOW}`],
      ["--mqtt-packet-bytes-max", `${PACKET_BYTES_MAX}`],
      ["--mqtt-keep-alive-ms-max", "600000"],
      ["--mqtt-session-expiry-ms-max", "7200000"],
      ["--mqtt-sys-interval-ms", "1000"],
      ["--mqtt-denied-publish", "drop"],
    ].flat(),
    mosquittoLines: [
      `max_inflight_messages ${WINDOW}`,
      `max_packet_size ${PACKET_BYTES_MAX}`,
      "max_keepalive 600",
      "persistent_client_expiration 2h",
      "sys_interval 1",
      "max_topic_alias 64",
    ],
    window: WINDOW,
    packetBytesMax: PACKET_BYTES_MAX,
    mappedFilter: "+/+/a/#",
  },
  {
    ...DEFAULT_PROFILE,
    title: "an imported ACL file",
    seeds: "201-220",
    quireFlags: ["--mqtt-anonymous-user", ANONYMOUS_USER],
    aclLines: [
      ...["x/#", "/#", "$x/#", "will/#", "own/+/%c"].map((filter) => `pattern readwrite ${filter}`),
      "pattern read read/#",
      "pattern write write/#",
      "pattern deny x/+/secret/#",
    ],
  },
];
