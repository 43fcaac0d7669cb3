import type { ServerConnection } from "../../wire/transport.js";
import type { Endpoint } from "./endpoint.js";

/** The server's side of a simulated gRPC connection. */
export class SimServerConnection implements ServerConnection {
  readonly address: string;
  readonly isEncrypted = false;
  readonly traffic: ServerConnection["traffic"] = this;
  readonly #endpoint: Endpoint;
  readonly #closeListeners: (() => void)[] = [];

  /** @param port distinguishes the connections of one process to this server */
  constructor(endpoint: Endpoint, port: number) {
    this.#endpoint = endpoint;
    this.address = `${endpoint.other?.process.name}:${port}`;
  }

  /** Bytes count as read while they are still on their way. */
  get bytesRead(): number {
    return this.#endpoint.other?.bytesSent ?? 0;
  }

  get bytesWritten(): number {
    return this.#endpoint.bytesSent;
  }

  close(): void {
    this.#endpoint.send({ kind: "go-away" });
    this.#endpoint.closeWhenIdle();
  }

  destroy(): void {
    this.#endpoint.cut("destroy");
  }

  onClose(closed: () => void): void {
    this.#closeListeners.push(closed);
  }

  /** Called by the server when the endpoint has closed. */
  closed(): void {
    for (const listener of this.#closeListeners.splice(0)) listener();
  }
}
