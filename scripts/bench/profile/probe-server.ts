import { EventEmitter, once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { basename, parse } from "node:path";
import { createInterface } from "node:readline";
import type { Instrument, ProbeMessage, ProbeRequest, Recorded } from "./probe/probe-messages.ts";

interface Probe {
  readonly socket: Socket;
  name: string;
  pid: number;
  onAnswer: ((recorded: Recorded<Instrument> | undefined) => void) | undefined;
}

/**
 * The connections to the probes in all processes of a side. Emits "phase began" with the name of the phase, and "phase
 * ended".
 */
export class ProbeServer extends EventEmitter implements AsyncDisposable {
  readonly #server = createServer((socket) => this.#accept(socket));
  readonly #probes = new Set<Probe>();
  /** The number of brokers that have ended so far. */
  endedBrokers = 0;

  /** Returns the option of Node that loads a probe. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `--import=${new URL("./probe/probe-program.ts", import.meta.url)}?port=${(this.#server.address() as AddressInfo).port}`;
  }

  /**
   * Runs an instrument in all processes until `wait` resolves. Returns the recordings by the names of the processes
   * that ran all the time.
   */
  async record<Name extends Instrument>(
    instrument: Name,
    wait: () => Promise<unknown>,
  ): Promise<Map<string, Recorded<Name>>> {
    await this.#askAll({ ask: "start", instrument });
    await wait();
    return new Map((await this.#askAll({ ask: "stop" })) as [string, Recorded<Name>][]);
  }

  /** Resolves when all processes have ended, which they do when their connections end. */
  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const { socket } of this.#probes) socket.end();
    await closed;
  }

  #accept(socket: Socket): void {
    const probe: Probe = { socket, name: "", pid: 0, onAnswer: undefined };
    this.#probes.add(probe);
    // "close" follows each error.
    const lines = createInterface({ input: socket }).on("error", () => {});
    lines.on("line", (line) => this.#received(probe, line));
    socket.on("error", () => {});
    socket.on("close", () => {
      this.#probes.delete(probe);
      if (probe.name.startsWith("broker ")) this.endedBrokers += 1;
      probe.onAnswer?.(undefined);
    });
  }

  #received(probe: Probe, line: string): void {
    // A process that is killed may leave half a line.
    if (probe.socket.readableEnded) return;
    const message = JSON.parse(line) as ProbeMessage;
    if (message.kind === "hello") Object.assign(probe, { pid: message.pid, name: nameOf(message.argv) });
    else if (message.kind === "answer") probe.onAnswer?.(message.recorded);
    else if (message.kind === "phase ended") this.emit(message.kind);
    else {
      const names = new Map(message.processes);
      for (const each of this.#probes) each.name = names.get(each.pid) ?? each.name;
      this.emit(message.kind, message.name);
    }
  }

  async #askAll(request: ProbeRequest): Promise<[name: string, recorded: Recorded<Instrument>][]> {
    const ask = (probe: Probe): Promise<[string, Recorded<Instrument>][]> =>
      new Promise((resolve) => {
        probe.onAnswer = (recorded) => resolve(recorded === undefined ? [] : [[probe.name, recorded]]);
        probe.socket.write(`${JSON.stringify(request)}\n`);
      });
    return (await Promise.all([...this.#probes].map(ask))).flat();
  }
}

/**
 * Names a broker by its id, and a worker by its argument (`startWorker`). The side and `quire bench` are the
 * "benchmark".
 */
function nameOf([program = "", ...args]: readonly string[]): string {
  if (args[0] === "server") return `broker ${args[args.indexOf("--node-id") + 1]}`;
  return /^(side-program\.ts|quire\.js)$/.test(basename(program)) ? "benchmark" : (args[0] ?? parse(program).name);
}
