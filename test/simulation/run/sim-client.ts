import { connectWith } from "../../../src/client/connect.ts";
import type { MemberHostPorts } from "../../../src/client/consume/local-member-host.ts";
import type { StartMemberHost } from "../../../src/client/consume/member-messages.ts";
import type { ConnectOptions } from "../../../src/client/options/connect-options.ts";
import type { Quire } from "../../../src/client/quire.ts";
import type { ClientPorts } from "../../../src/client/shared/client-ports.ts";
import type { ByteSocket } from "../../../src/server/listener/socket-port.ts";
import { Machine } from "../../../src/testing/kernel/machine.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import type { SimNetwork } from "../../../src/testing/network/sim-network.ts";
import type { World } from "../kernel/world.ts";

export interface SimClientOptions {
  readonly world: World;
  readonly network: SimNetwork;
  readonly name: string;
  readonly brokers: readonly string[];
  readonly connect?: Omit<ConnectOptions, "brokers">;
  /** Replaces the host of its memberships in consumer groups. */
  readonly startMemberHost?: (ports: MemberHostPorts, process: SimProcess) => StartMemberHost;
  /**
   * Uses the connected client. Called again after each restart of the process. A client of another protocol needs no
   * `Quire`.
   */
  readonly work: ((life: ClientLife) => Promise<void>) | { readonly withoutQuire: (life: SocketLife) => Promise<void> };
}

/** One process of a client. */
interface ProcessLife {
  readonly process: SimProcess;
  /** The number of the process, from 1. */
  readonly number: number;
  /** False when the work should end or the process has died. */
  readonly isOn: () => boolean;
  pause(delayMs: number): Promise<void>;
}

export interface ClientLife extends ProcessLife {
  readonly quire: Quire;
}

export interface SocketLife extends ProcessLife {
  connectSocket(address: string): ByteSocket;
}

const RECONNECT_MS = 500;

/** A machine with the real client, whose process can crash and start again. */
export class SimClient {
  readonly name: string;
  readonly machine: Machine;
  process: SimProcess | undefined;
  readonly #options: SimClientOptions;
  #lives = 0;
  #isEnding = false;
  /** Whether its work has ended for good. */
  isDone = false;

  constructor(options: SimClientOptions) {
    this.#options = options;
    this.name = options.name;
    this.machine = new Machine({ world: options.world, name: options.name });
  }

  start(): void {
    if (this.process !== undefined || this.#isEnding) return;
    const process = this.machine.start();
    this.process = process;
    this.#lives += 1;
    process.onDeath(() => {
      if (this.process === process) this.process = undefined;
    });
    const number = this.#lives;
    this.#options.world.after(0, "start", () => void this.#run(process, number), process);
  }

  /** Ends the work as soon as all started operations have ended. */
  end(): void {
    this.#isEnding = true;
    if (this.process === undefined) this.isDone = true;
  }

  crash(): void {
    this.process?.die();
    if (this.#isEnding) this.isDone = true;
  }

  async #run(process: SimProcess, number: number): Promise<void> {
    const { network, brokers, connect = {}, work, startMemberHost } = this.#options;
    const { clock, random, hold } = process;
    const { dial, connectSocket } = network.portsOf(process);
    const ports: ClientPorts = {
      clock,
      random,
      hold,
      dial,
      processName: () => process.name,
      ...(startMemberHost && { startMemberHost: startMemberHost({ clock, random, dial }, process) }),
    };
    const pause = (delayMs: number): Promise<void> => new Promise((resolve) => void clock.after(delayMs, resolve));
    const isOn = (): boolean => process.isAlive && !this.#isEnding;
    if (typeof work !== "function") await work.withoutQuire({ process, number, isOn, pause, connectSocket });
    while (typeof work === "function" && isOn()) {
      const { seed } = this.#options.world;
      const rack = rackOf(seed + this.name.charCodeAt(this.name.length - 1) + number);
      const quire = await connectWith({ brokers, direct: isDirect(seed), rack, ...connect }, ports).catch(
        () => undefined,
      );
      if (quire === undefined) await pause(RECONNECT_MS);
      else {
        await work({ quire, process, number, isOn, pause });
        await quire.close();
      }
    }
    this.isDone = true;
  }
}

/** With every fifth seed, the clients send all calls through the broker that they happen to connect to. */
const isDirect = (seed: number): boolean => seed % 5 !== 4;

/** Three of four clients name a rack, which has brokers in half of all runs. */
const rackOf = (number: number): string | undefined => (number % 4 === 3 ? undefined : `rack-${number % 4}`);

/** The client's timeouts at the pace of the cluster. */
export const timingOptions = (pace: number, deliveryTimeoutMs: number) => ({
  deliveryTimeoutMs: deliveryTimeoutMs * pace,
  requestTimeoutMs: Math.min(300_000, 10_000 * pace),
  stallMs: 1_000 * pace,
  retryDelayMsMax: 1_000 * pace,
  silenceMs: 12_500 * pace,
  keepaliveTimeMs: 3_000 * pace,
  keepaliveTimeoutMs: 3_000 * pace,
});
