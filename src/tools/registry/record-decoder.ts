import { isUtf8 } from "node:buffer";
import { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { shortened } from "../../base/shown.ts";
import { fetchSchema, type RegistryAddress, type Schema } from "./fetch-schema.ts";

/** A key or value that names a schema. */
export type Decoded = { readonly schemaId: number } & (
  | { readonly format: string; readonly json: string }
  | { readonly problem: string; readonly isRegistryDown?: true }
);

interface Encoded {
  readonly keyBytes: Buffer | undefined;
  readonly valueBytes: Buffer | undefined;
}

type Problem = { readonly problem: string; readonly isRegistryDown?: true };
type Known = { readonly format: string; decode(bytes: Buffer): string } | (Problem & { readonly untilMs: number });

const HEADER_BYTES = 5;
const SCHEMAS_MAX = 1_000;
const RETRY_MS = 10_000;
/**
 * Binary values can begin like the wire format. After this many unknown ids, the registry is left alone for a while.
 */
const MISSES_MAX = 20;

const schemaIdOf = (bytes: Buffer | undefined): number | undefined =>
  bytes !== undefined && bytes.length >= HEADER_BYTES && bytes[0] === 0 && bytes.readInt32BE(1) > 0
    ? bytes.readInt32BE(1)
    : undefined;

/** Decodes the records that name a schema of one registry. Call `prepare` for them first. */
export class RecordDecoder {
  readonly #address: RegistryAddress;
  readonly #clock: Clock;
  /** The oldest first. */
  readonly #known = new Map<number, Known>();
  readonly #loading = new Map<number, Promise<void>>();
  #misses = { count: 0, untilMs: 0 };
  #pause: (Problem & { readonly untilMs: number }) | undefined;

  constructor(address: RegistryAddress, clock: Clock) {
    this.#address = address;
    this.#clock = clock;
  }

  /** Never rejects: `decode` names what has failed. */
  async prepare(records: Iterable<Encoded>): Promise<void> {
    for (const { keyBytes, valueBytes } of records) {
      for (const id of [schemaIdOf(keyBytes), schemaIdOf(valueBytes)]) {
        if (id === undefined || this.#isValid(this.#known.get(id)) || this.#isValid(this.#pause)) continue;
        const loading = this.#loading.getOrInsertComputed(id, () =>
          this.#load(id).finally(() => this.#loading.delete(id)),
        );
        await loading;
      }
    }
  }

  /** Returns undefined for bytes that name no schema. */
  readonly decode = (bytes: Buffer | undefined): Decoded | undefined => {
    const schemaId = schemaIdOf(bytes);
    if (bytes === undefined || schemaId === undefined) return undefined;
    const known = this.#known.get(schemaId) ?? this.#pause;
    if (known === undefined) return { schemaId, problem: `schema ${schemaId} is not loaded; try again` };
    if ("problem" in known)
      return { schemaId, problem: known.problem, ...(known.isRegistryDown && { isRegistryDown: true }) };
    try {
      return { schemaId, format: known.format, json: known.decode(bytes.subarray(HEADER_BYTES)) };
    } catch (thrown) {
      return { schemaId, problem: `the bytes do not fit schema ${schemaId}: ${messageOf(thrown)}` };
    }
  };

  #isValid(known: Known | undefined): boolean {
    return known !== undefined && (!("untilMs" in known) || known.untilMs > this.#clock.monotonicMs());
  }

  async #load(id: number): Promise<void> {
    const schema = await fetchSchema(this.#address, id, this.#clock).catch((thrown: unknown) => thrown as QuireError);
    const untilMs = this.#clock.monotonicMs() + RETRY_MS;
    this.#known.delete(id);
    if (schema instanceof QuireError) {
      this.#pause = { problem: schema.message, isRegistryDown: true, untilMs };
      return;
    }
    if (schema === undefined) this.#noteMiss(untilMs);
    const known = schema
      ? await compile(schema).catch((thrown: unknown) => ({
          problem: `schema ${id} cannot be used: ${messageOf(thrown)}`,
          untilMs: Number.POSITIVE_INFINITY,
        }))
      : { problem: `the registry at ${this.#address.url} has no schema ${id}`, untilMs };
    this.#known.set(id, known);
    const [oldest = id] = this.#known.keys();
    if (this.#known.size > SCHEMAS_MAX) this.#known.delete(oldest);
  }

  #noteMiss(untilMs: number): void {
    if (this.#misses.untilMs <= this.#clock.monotonicMs()) this.#misses = { count: 0, untilMs };
    this.#misses.count += 1;
    if (this.#misses.count >= MISSES_MAX)
      this.#pause = { problem: "many records name schemas that the registry lacks, so it is not asked", untilMs };
  }
}

async function compile(schema: Schema): Promise<Known> {
  switch (schema.type) {
    case "AVRO":
      return { format: "Avro", decode: (await import("./avro.ts")).avroDecoder(schema) };
    case "PROTOBUF":
      return { format: "Protobuf", decode: (await import("./protobuf.ts")).protobufDecoder(schema) };
    case "JSON":
      return { format: "JSON Schema", decode: jsonText };
    default:
      throw new Error(`its type ${schema.type} is unknown`);
  }
}

/** Keeps the text, because writing it again would round its numbers. Valid JSON has line ends only between tokens. */
function jsonText(bytes: Buffer): string {
  if (!isUtf8(bytes)) throw new Error("they are not UTF-8");
  const text = bytes.toString();
  JSON.parse(text);
  return text.replace(/[\r\n]/g, " ");
}

const messageOf = (thrown: unknown): string => shortened(thrown instanceof Error ? thrown.message : String(thrown));
