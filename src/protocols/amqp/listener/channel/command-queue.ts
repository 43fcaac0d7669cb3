import { Fifo } from "../../../../base/algorithms/fifo.ts";
import { KIB } from "../../../../base/limits.ts";
import { decodedBytes } from "../../model/table-codec.ts";
import type { Method } from "../codec/methods.ts";
import type { InputMemory } from "../connection/input-memory.ts";
import type { OversizedPublish, Publish } from "./content-assembler.ts";

/** `finish` follows the last method of a closing connection. */
export type Command = Method | Publish | OversizedPublish | { readonly kind: "finish" };

const COMMAND_BYTES = 256;
const READ_BUFFER_BYTES = 64 * KIB;
/** The memory of a decoded table for each byte on the wire, at worst. */
const DECODED_FACTOR = 50;

/** The commands that wait for a channel, and their memory. */
export class CommandQueue {
  readonly #memory: InputMemory;
  readonly #commands = new Fifo<Command>();
  #publishes = 0;

  constructor(memory: InputMemory) {
    this.#memory = memory;
  }

  get first(): Command | undefined {
    return this.#commands.at(0);
  }

  /** True if it is empty. */
  get hasOnlyPublishes(): boolean {
    return this.#publishes === this.#commands.size;
  }

  push(command: Command): void {
    this.#commands.push(
      command.kind === "publish"
        ? { ...command, header: detached(command.header), body: detached(command.body) }
        : command,
    );
    this.#count(command, 1);
  }

  shift(): void {
    this.#count(this.#commands.shift() as Command, -1);
  }

  clear(): void {
    while (this.#commands.size > 0) this.shift();
  }

  #count(command: Command, sign: 1 | -1): void {
    if (command.kind === "publish") this.#publishes += sign;
    this.#memory.queuedBytes += sign * (COMMAND_BYTES + bytesOf(command));
  }
}

/** A small slice would keep its whole read buffer in memory. */
const detached = (bytes: Buffer): Buffer => (bytes.length < READ_BUFFER_BYTES ? Buffer.from(bytes) : bytes);

function bytesOf(command: Command): number {
  if (command.kind === "publish") return command.header.length + command.body.length;
  // The strings of a table are slices of a read buffer.
  return "arguments" in command && command.arguments.length > 0
    ? READ_BUFFER_BYTES + decodedBytes(command.arguments)
    : 0;
}

/**
 * Returns the memory of a command whose handler waits. Small ones do not count, so that many waiting channels do not
 * stop their connection.
 */
export function runningBytesOf(command: Command): number {
  const tableBytes = "arguments" in command ? decodedBytes(command.arguments) : 0;
  const bytes = command.kind === "publish" ? DECODED_FACTOR * command.header.length + command.body.length : tableBytes;
  return bytes > READ_BUFFER_BYTES ? bytes : 0;
}
