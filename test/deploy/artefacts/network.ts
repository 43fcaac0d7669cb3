import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attempt, run } from "./tools.ts";

/** The address of this process. */
export const OWN_ADDRESS = "10.78.0.254";
const BRIDGE = "quire-deploy";
const HOSTS_BYTES = 8_192;

export interface Host {
  readonly address: string;
  /** The path of its network namespace. */
  readonly namespace: string;
  /** Limits what the host receives, such as to `8mbit`. Returns whether this machine can do that. */
  throttle(rate: string): Promise<boolean>;
  remove(): Promise<void>;
}

/**
 * Hosts with addresses of their own on a bridge, and names for them. This process must have network and mount
 * namespaces of its own; no route leads out.
 */
export class Network {
  /** The files of /etc by which a host resolves names. */
  readonly etc: Readonly<Record<string, string>>;
  readonly #hostsFile: string;
  #count = 0;

  private constructor(folder: string) {
    this.#hostsFile = join(folder, "hosts");
    this.etc = { "/etc/hosts": this.#hostsFile, "/etc/resolv.conf": join(folder, "resolv.conf") };
    writeFileSync(this.#hostsFile, "");
    // Nothing listens there, so an unknown name fails at once.
    writeFileSync(join(folder, "resolv.conf"), "nameserver 127.0.0.1\n");
    this.setNames([]);
  }

  static async create(folder: string): Promise<Network> {
    const network = new Network(folder);
    for (const [target, source] of Object.entries(network.etc)) await run(["mount", "--bind", source, target]);
    // `ip netns` keeps the names of namespaces in this folder.
    await run(["mount", "-t", "tmpfs", BRIDGE, "/run"]);
    mkdirSync("/run/netns");
    await ip(
      [],
      [
        "link set lo up",
        `link add ${BRIDGE} type bridge`,
        `address add ${OWN_ADDRESS}/24 dev ${BRIDGE}`,
        `link set ${BRIDGE} up`,
      ],
    );
    return network;
  }

  /** No address is used twice, so a host that is made again is found only by its name. */
  async addHost(): Promise<Host> {
    this.#count += 1;
    const [name, address] = [`host-${this.#count}`, `10.78.0.${this.#count}`];
    await ip(
      [],
      [
        `netns add ${name}`,
        `link add ${name} type veth peer name eth0 netns ${name}`,
        `link set ${name} master ${BRIDGE} up`,
      ],
    );
    await ip(["-netns", name], [`address add ${address}/24 dev eth0`, "link set eth0 up", "link set lo up"]);
    return {
      address,
      namespace: `/run/netns/${name}`,
      throttle: async (rate) =>
        (await attempt(["sh", "-c", `tc qdisc replace dev ${name} root tbf rate ${rate} burst 128kb latency 100ms`]))
          .code === 0,
      remove: () => ip([], [`link delete ${name}`, `netns delete ${name}`]),
    };
  }

  /** Replaces all names. The file is overwritten in place with a constant length, so that no reader finds it empty. */
  setNames(names: readonly (readonly [name: string, address: string])[]): void {
    const lines = [["localhost", "127.0.0.1"], ...names].map(([name, address]) => `${address} ${name}\n`);
    writeFileSync(this.#hostsFile, lines.join("").padEnd(HOSTS_BYTES, "\n"), { flag: "r+" });
  }
}

async function ip(options: readonly string[], commands: readonly string[]): Promise<void> {
  await run(["ip", ...options, "-batch", "-"], { input: `${commands.join("\n")}\n` });
}
