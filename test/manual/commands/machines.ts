/** The clusters that the pages assume. All machines share one loopback device, on which each has an address. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { parse, stringify } from "yaml";
import { connect, type Quire } from "../../../src/client/index.ts";
import type { Reader } from "./reader.ts";
import { given, type Step } from "./steps.ts";

/** The host names in the guides. */
export const ADDRESSES = {
  "broker-1.example": "10.0.0.1",
  "broker-2.example": "10.0.0.2",
  "broker-3.example": "10.0.0.3",
  "kafka-1.example.com": "10.0.0.11",
  "kafka-1": "10.0.0.21",
  "main-1": "10.0.0.22",
  "new-1": "10.0.0.23",
  "quire-1": "10.0.0.24",
  "standby-1": "10.0.0.25",
} as const;

export const FIRST = "broker-1.example";
export const SECOND = "broker-2.example";
export const THIRD = "broker-3.example";
export const HOSTS = [FIRST, SECOND, THIRD];

export const PASSWORD = "a password for the manual";
export const DEV_IS_READY = /Ctrl-C stops the cluster/;
export const SERVING = /"serving"/;
export const UNTIL_COMPLETE = "quire cluster status --wait";

const SETTINGS = "etc/quire/quire.yaml";

type Action = Step["take"];

/** Starts a command in the background, and waits until it prints `ready`. */
export const launch =
  (name: string, command: string, ready: RegExp): Action =>
  async (reader) => {
    await reader.start(name, command);
    await reader.untilPrinted(name, ready);
  };

export const devCluster = (): Step => given("quire dev is running", launch("quire dev", "quire dev", DEV_IS_READY));

/** Starts a cluster of one broker without TLS or logins. Commands find it at their default address. */
export const openBroker = (flags = ""): Step =>
  given("a broker is running", launch("the broker", `quire server ${flags}`, SERVING), UNTIL_COMPLETE);

/** Calls the cluster at the default address. */
export const withClient =
  (use: (quire: Quire) => Promise<unknown>): Action =>
  async () => {
    await using quire = await connect({ brokers: ["localhost:9701"] });
    await use(quire);
  };

/**
 * Fits the installed settings of `quire init` to a machine that shares its ports, folders and cores with the others.
 */
export function fitSettings(reader: Reader, host: string, changes: object = {}): void {
  const file = reader.pathOf(SETTINGS, { on: host });
  const text = reader.relocated(readFileSync(file, "utf8"), { on: host }).replaceAll("0.0.0.0", host);
  writeFileSync(file, stringify({ ...parse(text), processes: 1, ...changes }));
}

/** Does what `systemctl start quire` does on these machines. */
export const startServices =
  (...hosts: readonly string[]): Action =>
  async (reader) => {
    for (const host of hosts) {
      mkdirSync(reader.pathOf("var/log/quire", { on: host }), { recursive: true });
      await reader.start(host, `quire server --config ${SETTINGS}`, { on: host });
    }
    for (const host of hosts) await reader.untilPrinted(host, /"serving"|waiting to become part of a cluster/);
  };

/** Does what `systemctl stop quire` does on these machines. */
export const stopServices =
  (...hosts: readonly string[]): Action =>
  async (reader) => {
    for (const host of hosts) await reader.interrupt(host);
  };

/** Installs a cluster like install.md does, and makes the reader its administrator. */
export const secureCluster = (initFlags = ""): Step =>
  given(
    "a cluster of quire init is running",
    `quire init ${HOSTS.join(" ")} ${initFlags}`,
    async (reader) => {
      for (const [at, host] of HOSTS.entries()) install(reader, host, `quire-cluster/broker-${at + 1}`);
    },
    startServices(...HOSTS),
    ...administer("quire-cluster"),
  );

/**
 * Like `secureCluster`, for a cluster of one broker, which starts faster. Its files are in a folder with the name of
 * its host.
 */
export const secureBroker = (host: keyof typeof ADDRESSES, initFlags = ""): Step =>
  given(
    `a secure broker is running at ${host}`,
    `quire init ${host} ${SECOND} ${THIRD} --folder ${host} ${initFlags}`,
    async (reader) => {
      install(reader, host, `${host}/broker-1`, { peers: [`1@${host}:9801`] });
      const profile = reader.pathOf(`${host}/user-admin/profile.yaml`);
      writeFileSync(profile, stringify({ ...parse(readFileSync(profile, "utf8")), brokers: [`${host}:9701`] }));
    },
    startServices(host),
    ...administer(host),
  );

function install(reader: Reader, host: string, folder: string, changes: object = {}): void {
  cpSync(reader.pathOf(folder), reader.pathOf("etc/quire", { on: host }), { recursive: true });
  fitSettings(reader, host, changes);
}

const administer = (folder: string): string[] => [
  `export QUIRE_PROFILE=$PWD/${folder}/user-admin/profile.yaml; cp ${folder}/user-admin/ca.crt .`,
  UNTIL_COMPLETE,
];

/** Returns `quire` for a login at the first broker with these variables, instead of the profile. */
export const quireWith = (variables: string): string =>
  `QUIRE_PROFILE= QUIRE_BROKERS=${FIRST}:9701 QUIRE_CA_FILE=ca.crt ${variables} quire`;

/** Writes a file into the reader's home folder. */
export const write =
  (file: string, text: string): Action =>
  async (reader) => {
    await reader.run(`mkdir -p "$(dirname ${file})" && cat > ${file}`, { input: text });
  };
