import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import { splitAddress } from "../../base/address.ts";
import type { Logger } from "../../base/ports.ts";
import type { BrokerChannel } from "./machine-messages.ts";

/** The connections of one port that wait in the kernel, and for a broker. All devices may reconnect at once. */
const WAITING_MAX = 50_000;

/**
 * Accepts the connections of the ports that the brokers of a machine share, and hands them to the brokers in turn. The
 * supervisor reads none of their bytes. If all brokers accepted on one socket, the kernel would prefer one of them, and
 * `reusePort` does not work on macOS and Windows.
 *
 * A port is open only while a broker listens, so that a load balancer notices a machine that serves nobody.
 */
export class SharedPorts {
  readonly #ports = new Map<string, SharedPort>();
  readonly #serving = new Set<BrokerChannel>();
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  async listen(broker: BrokerChannel, address: string): Promise<void> {
    const port = this.#ports.getOrInsertComputed(address, () => new SharedPort(address, this.#serving, this.#logger));
    port.add(broker);
    try {
      await port.listening;
      broker.send({ kind: "listening", address });
    } catch (thrown) {
      this.close(broker, address);
      broker.send({ kind: "listening", address, problem: (thrown as Error).message });
    }
  }

  /** A broker that starts, is cut off or has a sick disk may close connections, so the others get them. */
  setServing(broker: BrokerChannel, isServing: boolean): void {
    if (isServing) this.#serving.add(broker);
    else this.#serving.delete(broker);
    for (const port of this.#ports.values()) port.handOver();
  }

  accepted(broker: BrokerChannel, address: string): void {
    this.#ports.get(address)?.free(broker);
  }

  close(broker: BrokerChannel, address: string): void {
    const port = this.#ports.get(address);
    port?.remove(broker);
    if (port?.isUnused !== true) return;
    port.close();
    this.#ports.delete(address);
  }

  closeAll(broker: BrokerChannel): void {
    for (const address of this.#ports.keys()) this.close(broker, address);
    this.setServing(broker, false);
  }
}

/** A broker gets its next connection only after it has confirmed the last one, so one that hangs keeps at most one. */
class SharedPort {
  readonly listening: Promise<unknown>;
  readonly #address: string;
  readonly #server: Server;
  readonly #serving: ReadonlySet<BrokerChannel>;
  readonly #brokers = new Set<BrokerChannel>();
  /** The brokers that have confirmed their last connection. The one that has waited longest comes first. */
  readonly #free = new Set<BrokerChannel>();
  readonly #waiting: Socket[] = [];

  constructor(address: string, serving: ReadonlySet<BrokerChannel>, logger: Logger) {
    this.#serving = serving;
    this.#address = address;
    this.#server = createServer({ pauseOnConnect: true }, (socket) => this.#arrive(socket));
    this.#server.on("error", (error) => logger.warn({ error, address }, "a shared port could not accept a connection"));
    this.#server.listen({ ...splitAddress(address), backlog: WAITING_MAX });
    this.listening = once(this.#server, "listening");
  }

  get isUnused(): boolean {
    return this.#brokers.size === 0;
  }

  add(broker: BrokerChannel): void {
    this.#brokers.add(broker);
    this.free(broker);
  }

  free(broker: BrokerChannel): void {
    if (this.#brokers.has(broker)) this.#free.add(broker);
    this.handOver();
  }

  remove(broker: BrokerChannel): void {
    this.#brokers.delete(broker);
    this.#free.delete(broker);
    this.handOver();
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#waiting.splice(0)) socket.destroy();
  }

  #arrive(socket: Socket): void {
    socket.on("error", () => socket.destroy());
    if (this.#waiting.length >= WAITING_MAX) socket.destroy();
    else this.#waiting.push(socket);
    this.handOver();
  }

  /** If no broker serves, all get connections, and treat them as they would at ports of their own. */
  handOver(): void {
    if (this.#waiting.length === 0) return;
    const anyServes = [...this.#brokers].some((broker) => this.#serving.has(broker));
    for (const broker of [...this.#free].filter((each) => !anyServes || this.#serving.has(each))) {
      const socket = this.#waiting.shift();
      if (socket === undefined) return;
      this.#free.delete(broker);
      broker.send({ kind: "connection", address: this.#address }, socket);
    }
  }
}
