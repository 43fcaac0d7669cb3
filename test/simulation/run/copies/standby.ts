import { MIB } from "../../../../src/base/limits.ts";
import { connectWith } from "../../../../src/client/connect.ts";
import { startLocalMemberHost } from "../../../../src/client/consume/local-member-host.ts";
import type { Quire } from "../../../../src/client/index.ts";
import { SimBroker } from "../sim-broker.ts";
import { timingOptions } from "../sim-client.ts";
import type { Life, Stage } from "../stage/stage.ts";

const DOWN_MS_MAX = 500;

/** A second cluster, which gets a copy of the shared topic. It has one broker, because that is cheap to simulate. */
export class Standby {
  readonly #stage: Stage;
  readonly #broker: SimBroker;

  /** @param nodeId one that no other broker of the run has, because it is part of the host name */
  constructor(stage: Stage, nodeId: number) {
    const { world, network } = stage;
    const random = world.random(`standby ${nodeId}`);
    this.#stage = stage;
    this.#broker = new SimBroker({
      world,
      network,
      nodeId,
      founders: nodeId,
      flags: { peers: `${nodeId}@b${nodeId}:9801` },
      racks: 1,
      pace: 1,
      journalBytesMax: 0,
      inflightBytesMax: MIB,
      keepsGroups: true,
      observer: { observe: (_process, _disk, created) => ({ decorate: (options) => options, created }) },
      onDeath: (broker) => world.after(random.between(0, DOWN_MS_MAX), "start broker", () => broker.start()),
      onEnd: (_broker, reason) => world.fail(reason),
    });
  }

  /** Starts the cluster if need be, and runs `work` with a client of it, in the process of `life`. */
  async use<Result>({ process }: Life, work: (quire: Quire) => Promise<Result>): Promise<Result> {
    this.#broker.start();
    const { clock, random, hold } = process;
    const { dial } = this.#stage.network.portsOf(process);
    const startMemberHost = startLocalMemberHost({ clock, random, dial });
    const quire = await connectWith(
      { brokers: [this.#broker.address], ...timingOptions(1, 20_000) },
      { clock, random, hold, dial, startMemberHost, processName: () => process.name },
    );
    try {
      return await work(quire);
    } finally {
      await quire.close();
    }
  }

  /** Lets the broker lose its power within this time. */
  failWithin({ random }: Life, ms: number): void {
    this.#stage.world.after(random.between(0, ms), "fault", () => this.#broker.machine.losePower());
  }
}
