import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { pathToFileURL } from "node:url";
import { packageFile } from "../../../base/package-file.ts";
import { systemClock } from "../../../base/system-ports.ts";
import type { ProbeFigures, ProbeHello, ProbeRequest } from "./probe-messages.ts";

/**
 * A process whose probe does not answer in this time hangs, and is left out of the figures. A busy one may need
 * seconds, and its figures matter most.
 */
const ANSWER_TIMEOUT_MS = 60_000;

interface Connection {
  readonly socket: Socket;
  /** The callbacks for the answers to pending requests, oldest first. */
  readonly waiting: ((line: string | undefined) => void)[];
}

/** The connections to the probes in all processes that a benchmark has started. */
export class Probes {
  readonly #server: Server;
  readonly #byPid = new Map<number, Connection>();

  private constructor(server: Server) {
    this.#server = server;
    server.on("connection", (socket) => this.#accept(socket));
  }

  static async listen(): Promise<Probes> {
    const server = createServer();
    const probes = new Probes(server);
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    server.unref();
    return probes;
  }

  /** The command-line arguments that make Node load a probe into a process. */
  get nodeArguments(): string[] {
    const address = this.#server.address();
    const port = typeof address === "object" && address !== null ? address.port : 0;
    return ["--import", `${pathToFileURL(packageFile("dist/package/probe-program.js"))}?port=${port}`];
  }

  get pids(): number[] {
    return [...this.#byPid.keys()];
  }

  async startPhase(): Promise<void> {
    await this.#askAll(() => ({ ask: "startPhase" }));
  }

  /** Returns the figures by process id. Processes that did not answer are left out. */
  async figures(): Promise<ReadonlyMap<number, ProbeFigures>> {
    const answers = await this.#askAll(() => ({ ask: "figures" }));
    return new Map(answers.map(([pid, line]) => [pid, JSON.parse(line) as ProbeFigures]));
  }

  async rest(): Promise<void> {
    await this.#askAll(() => ({ ask: "rest" }));
  }

  async startProfiles(): Promise<void> {
    await this.#askAll(() => ({ ask: "startProfile" }));
  }

  async saveProfiles(fileOf: (pid: number) => string): Promise<void> {
    await this.#askAll((pid) => ({ ask: "saveProfile", file: fileOf(pid) }));
  }

  close(): void {
    for (const { socket } of this.#byPid.values()) socket.destroy();
    this.#server.close();
  }

  #accept(socket: Socket): void {
    socket.unref();
    socket.setNoDelay(true);
    socket.on("error", () => {});
    const connection: Connection = { socket, waiting: [] };
    let pid = 0;
    const lines = createInterface({ input: socket });
    // The line reader emits the socket's errors again, so it needs a handler of its own.
    lines.on("error", () => {});
    lines.on("line", (line) => {
      if (pid !== 0) return connection.waiting.shift()?.(line);
      pid = (JSON.parse(line) as ProbeHello).pid;
      this.#byPid.set(pid, connection);
    });
    socket.on("close", () => {
      this.#byPid.delete(pid);
      for (const resolve of connection.waiting.splice(0)) resolve(undefined);
    });
  }

  async #askAll(request: (pid: number) => ProbeRequest): Promise<[pid: number, line: string][]> {
    const answers = [...this.#byPid].map(async ([pid, connection]): Promise<[number, string][]> => {
      const line = await ask(connection, request(pid));
      return line === undefined ? [] : [[pid, line]];
    });
    return (await Promise.all(answers)).flat();
  }
}

function ask({ socket, waiting }: Connection, request: ProbeRequest): Promise<string | undefined> {
  return new Promise((resolve) => {
    const timer = systemClock.after(ANSWER_TIMEOUT_MS, () => resolve(undefined));
    // This function stays in the list after a timeout. Otherwise a late answer would be used for the next request.
    waiting.push((line) => {
      timer.cancel();
      resolve(line);
    });
    socket.write(`${JSON.stringify(request)}\n`);
  });
}
