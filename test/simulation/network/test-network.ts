import { Machine } from "../../../src/testing/kernel/machine.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import type { NetworkOptions } from "../../../src/testing/network/link.ts";
import { type NetworkPorts, SimNetwork } from "../../../src/testing/network/sim-network.ts";
import { World } from "../kernel/world.ts";
import { Echo, type EchoHandlers } from "./echo-service.ts";
import { type RunOn, settledIn, type Transport } from "./test-transport.ts";

export interface Node {
  readonly machine: Machine;
  readonly process: SimProcess;
  readonly ports: NetworkPorts;
}

/** A simulated network with a server machine and a client machine. */
export class TestNetwork {
  readonly world: World;
  readonly network: SimNetwork;
  readonly server: Node;
  readonly client: Node;

  constructor(seed = 1, options: Partial<NetworkOptions> = {}) {
    this.world = new World({ seed });
    this.network = new SimNetwork(this.world, this.world.random("network"), options);
    this.server = this.node("server");
    this.client = this.node("client");
  }

  node(name: string): Node {
    return this.boot(new Machine({ world: this.world, name }));
  }

  boot(machine: Machine): Node {
    const process = machine.start();
    return { machine, process, ports: this.network.portsOf(process) };
  }

  get transport(): Transport {
    const { faults } = this.network;
    return {
      dial: this.client.ports.dial,
      createServer: this.server.ports.createServer,
      wallMs: () => this.client.process.clock.wallMs(),
      wait: (ms) =>
        new Promise((resolve) => {
          this.world.after(ms, "test", resolve);
        }),
      listen: "server:0",
      reach: async (port) => `server:${port}`,
      closedAddress: async () => "server:1",
      breakConnections: () => faults.reset("client", "server"),
      freeze: () => faults.partition(["client"], ["server"]),
      thaw: () => faults.heal(),
    };
  }

  echo(handlers: EchoHandlers, options: object = {}): Promise<Echo> {
    return this.until(Echo.start(this.transport, handlers, options));
  }

  /** Runs simulated time until `work` has ended. */
  until<T>(work: Promise<T>): Promise<T> {
    return settledIn(this.world, work);
  }

  pass(ms: number): Promise<void> {
    return this.world.run(this.world.nowMs + ms);
  }
}

export const onSimulation: RunOn = (scenario) => {
  const net = new TestNetwork(7);
  return net.until(scenario(net.transport));
};
