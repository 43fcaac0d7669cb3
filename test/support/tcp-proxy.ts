import net from "node:net";

interface Balancer {
  /** The address from which the proxy connects. */
  readonly host: string;
  /** Precedes the bytes of each client. */
  readonly header: Buffer;
}

/** A TCP proxy between a client and a server, which simulates faults of the network. */
export class TcpProxy {
  readonly #server: net.Server;
  readonly #pairs = new Set<readonly [net.Socket, net.Socket]>();
  readonly #targetPorts: readonly number[];
  #balancer: Balancer | undefined;
  #target = 0;
  #frozen = false;
  #refusing = false;
  #isLosingAnswers = false;
  #isHoldingAnswers = false;
  #cut: { bytesLeft: number; readonly reached: () => void } | undefined;

  private constructor(targetPorts: readonly number[]) {
    this.#targetPorts = targetPorts;
    this.#server = net.createServer({ allowHalfOpen: false }, (socket) => this.#accept(socket));
  }

  /** With several ports it is a load balancer, which moves on to the next port when one refuses a connection. */
  static async start(...targetPorts: readonly number[]): Promise<TcpProxy> {
    const proxy = new TcpProxy(targetPorts);
    await new Promise<void>((resolve) => proxy.#server.listen(0, "127.0.0.1", resolve));
    return proxy;
  }

  get address(): string {
    const bound = this.#server.address();
    return typeof bound === "object" && bound !== null ? `127.0.0.1:${bound.port}` : "";
  }

  get connections(): number {
    return this.#pairs.size;
  }

  /** Makes the next connections begin with a header of the PROXY protocol. */
  actAs(balancer: Balancer): void {
    this.#balancer = balancer;
  }

  /** Breaks all connections. Accepts new ones. */
  drop(): void {
    this.#isLosingAnswers = false;
    for (const [client, server] of this.#pairs) {
      client.resetAndDestroy();
      server.destroy();
    }
  }

  /** Breaks all connections and refuses new ones, as if the server's process had ended. */
  kill(): void {
    this.#refusing = true;
    this.drop();
  }

  /** Passes no more bytes and keeps the connections open, as if the server's process were paused. */
  freeze(): void {
    this.#frozen = true;
    this.silence();
  }

  /** Passes no more bytes on the present connections and keeps them open. New connections work. */
  silence(): void {
    for (const pair of this.#pairs) for (const socket of pair) socket.pause();
  }

  /**
   * Discards the bytes from the server and passes those from the client, until `drop` or `restore`.
   */
  loseAnswers(): void {
    this.#isLosingAnswers = true;
  }

  /**
   * Stops reading from the server and passes the bytes from the client, as if the client never read, until `restore`.
   */
  holdAnswers(): void {
    this.#isHoldingAnswers = true;
    for (const [, server] of this.#pairs) server.pause();
  }

  /**
   * Passes this many further bytes from the client, and discards the rest, until `restore`. Resolves when they have
   * passed.
   */
  passOnly(bytes: number): Promise<void> {
    return new Promise((reached) => {
      this.#cut = { bytesLeft: bytes, reached };
    });
  }

  /** Ends all faults. */
  restore(): void {
    this.#isHoldingAnswers = false;
    this.#cut = undefined;
    this.#isLosingAnswers = false;
    this.#frozen = false;
    this.#refusing = false;
    for (const pair of this.#pairs) for (const socket of pair) socket.resume();
  }

  async close(): Promise<void> {
    this.kill();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #beforeCut(bytes: Buffer): Buffer {
    const cut = this.#cut;
    if (cut === undefined) return bytes;
    const passed = bytes.subarray(0, cut.bytesLeft);
    cut.bytesLeft -= passed.length;
    if (cut.bytesLeft === 0) cut.reached();
    return passed;
  }

  #accept(client: net.Socket): void {
    if (this.#refusing) {
      client.resetAndDestroy();
      return;
    }
    const target = this.#target;
    const server = net
      .connect({
        port: this.#targetPorts[target] ?? 0,
        host: "127.0.0.1",
        ...(this.#balancer && { localAddress: this.#balancer.host }),
      })
      .on("error", ({ code }: NodeJS.ErrnoException) => {
        if (code === "ECONNREFUSED") this.#target = (target + 1) % this.#targetPorts.length;
      });
    if (this.#balancer !== undefined) server.write(this.#balancer.header);
    const pair = [client, server] as const;
    this.#pairs.add(pair);
    const end = (): void => {
      this.#pairs.delete(pair);
      client.destroy();
      server.destroy();
    };
    for (const [from, to] of [pair, [server, client] as const]) {
      from.setNoDelay(true);
      from.on("data", (bytes: Buffer) => {
        if (from === server && this.#isLosingAnswers) return;
        if (!to.write(from === client ? this.#beforeCut(bytes) : bytes)) from.pause();
      });
      to.on("drain", () => {
        if (!this.#frozen && !(from === server && this.#isHoldingAnswers)) from.resume();
      });
      from.on("error", end);
      from.on("close", end);
      if (this.#frozen) from.pause();
    }
  }
}
