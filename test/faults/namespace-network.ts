import { mkdir } from "node:fs/promises";
import { runTool } from "./run-tool.ts";

/** A broker, by its node id, or the clients. These are in the namespace of this process. */
export type Host = number;
export const CLIENTS: Host = 0;

const BRIDGE = "quire-faults";
/** A locally administered link address that no host has. Packets to it are lost. */
const NOWHERE = "02:00:00:00:00:01";
const CLIENTS_ADDRESS = 254;

/**
 * Gives each broker a network namespace, which a veth pair connects to a bridge. The bridge is in the namespace of this
 * process, not in that of the machine, so everything disappears with this process.
 */
export class NamespaceNetwork {
  readonly #nodeIds: readonly Host[];
  readonly #blocked = new Map<string, readonly [from: Host, to: Host]>();
  readonly #unplugged = new Set<Host>();

  private constructor(nodeIds: readonly Host[]) {
    this.#nodeIds = nodeIds;
  }

  /** @throws Error if the machine does not allow bridges, veth pairs or namespaces */
  static async create(nodeIds: readonly Host[]): Promise<NamespaceNetwork> {
    const network = new NamespaceNetwork(nodeIds);
    // `ip netns` keeps the names of namespaces in this folder. Other processes of the machine do not see the mount.
    await runTool("mount", ["-t", "tmpfs", "quire-faults", "/run"]);
    await mkdir("/run/netns");
    await runTool("ip", ["link", "set", "lo", "up"]);
    await runTool("ip", ["link", "add", BRIDGE, "type", "bridge"]);
    await runTool("ip", ["address", "add", `${network.address(CLIENTS)}/24`, "dev", BRIDGE]);
    await runTool("ip", ["link", "set", BRIDGE, "up"]);
    for (const nodeId of nodeIds) await network.#addBroker(nodeId);
    return network;
  }

  address(host: Host): string {
    return `10.77.0.${host === CLIENTS ? CLIENTS_ADDRESS : host}`;
  }

  /** Returns the prefix for a command that runs in the namespace of a broker. */
  launcher(nodeId: Host): string[] {
    return ["nsenter", `--net=/run/netns/${namespaceOf(nodeId)}`];
  }

  /** Unplugs a broker: no packet reaches or leaves it, and connections stay open. */
  async unplug(nodeId: Host): Promise<void> {
    this.#unplugged.add(nodeId);
    await runTool("ip", ["link", "set", portOf(nodeId), "nomaster"]);
  }

  async plug(nodeId: Host): Promise<void> {
    if (!this.#unplugged.delete(nodeId)) return;
    await runTool("ip", ["link", "set", portOf(nodeId), "master", BRIDGE]);
  }

  /** Blocks packets from one host to another, but not in the other direction. */
  async block(from: Host, to: Host): Promise<void> {
    this.#blocked.set(`${from}>${to}`, [from, to]);
    await this.#at(from, [
      "ip",
      "neighbour",
      "replace",
      this.address(to),
      "lladdr",
      NOWHERE,
      "dev",
      deviceOf(from),
      "nud",
      "permanent",
    ]);
  }

  /** Blocks all packets between two groups of hosts. */
  async separate(one: readonly Host[], other: readonly Host[]): Promise<void> {
    await Promise.all(one.flatMap((a) => other.flatMap((b) => [this.block(a, b), this.block(b, a)])));
  }

  /** Ends the blocks among these hosts. */
  async connect(hosts: readonly Host[]): Promise<void> {
    const blocked = [...this.#blocked].filter(([, ends]) => ends.every((end) => hosts.includes(end)));
    for (const [key] of blocked) this.#blocked.delete(key);
    await Promise.all(
      blocked.map(([, [from, to]]) =>
        this.#at(from, ["ip", "neighbour", "del", this.address(to), "dev", deviceOf(from)]),
      ),
    );
  }

  /** Ends all blocks and plugs in all brokers. */
  async heal(): Promise<void> {
    await this.connect([CLIENTS, ...this.#nodeIds]);
    await Promise.all(this.#nodeIds.map((nodeId) => this.plug(nodeId)));
  }

  async #addBroker(nodeId: Host): Promise<void> {
    await runTool("ip", ["netns", "add", namespaceOf(nodeId)]);
    await runTool("ip", [
      "link",
      "add",
      portOf(nodeId),
      "type",
      "veth",
      "peer",
      "name",
      "eth0",
      "netns",
      namespaceOf(nodeId),
    ]);
    await runTool("ip", ["link", "set", portOf(nodeId), "master", BRIDGE, "up"]);
    await this.#at(nodeId, ["ip", "address", "add", `${this.address(nodeId)}/24`, "dev", "eth0"]);
    await this.#at(nodeId, ["ip", "link", "set", "eth0", "up"]);
    await this.#at(nodeId, ["ip", "link", "set", "lo", "up"]);
  }

  async #at(host: Host, command: readonly string[]): Promise<void> {
    const [program = "", ...args] = host === CLIENTS ? command : [...this.launcher(host), ...command];
    await runTool(program, args);
  }
}

const namespaceOf = (nodeId: Host): string => `quire-faults-${nodeId}`;
const portOf = (nodeId: Host): string => `qf-broker-${nodeId}`;
const deviceOf = (host: Host): string => (host === CLIENTS ? BRIDGE : "eth0");
