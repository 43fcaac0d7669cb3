import { Fifo } from "../../base/algorithms/fifo.ts";
import { Compression, type CompressionCode, type CompressionName } from "../../base/records/record-batch.ts";
import { type Codec, loadCodec } from "../../wire/compression/codecs.ts";

/**
 * Batches with fewer bytes are sent uncompressed, because compression would save less than the transfer to another
 * thread costs.
 */
export const COMPRESS_BYTES_MIN = 1_024;
/**
 * The maximum number of concurrent compressions. By default, libuv has four threads, so one remains free for the file
 * access and name lookups of the program. Each gzip compression uses 0.3 MB.
 */
const RUNNING_MAX = 3;

interface Task {
  readonly body: Buffer;
  /**
   * Called once, asynchronously, with the compressed body. Called with undefined if the compression failed or did not
   * make the body smaller.
   */
  readonly done: (smaller: Buffer | undefined) => void;
}

/**
 * Compresses the bodies of batches, several of them concurrently. Compressions start in the order of the calls, but may
 * end in another order.
 */
export class BatchCompressor {
  readonly code: CompressionCode;
  readonly #codec: Codec;
  /** The tasks that have not started. The send buffer limits their number. */
  readonly #waiting = new Fifo<Task>();
  #running = 0;

  constructor(code: CompressionCode, codec: Codec) {
    this.code = code;
    this.#codec = codec;
  }

  compress(body: Buffer, done: Task["done"]): void {
    this.#waiting.push({ body, done });
    this.#startNext();
  }

  /** Reverses `compress`. */
  uncompress(body: Buffer, plainBytes: number): Promise<Buffer> {
    return this.#codec.uncompress(body, plainBytes);
  }

  #startNext(): void {
    if (this.#running >= RUNNING_MAX) return;
    const task = this.#waiting.shift();
    if (task === undefined) return;
    this.#running += 1;
    const finish = (smaller: Buffer | undefined): void => {
      this.#running -= 1;
      this.#startNext();
      task.done(smaller);
    };
    this.#codec.compress(task.body).then(
      (result) => finish(result.length < task.body.length ? result : undefined),
      // The codec has probably run out of memory, so the batch is sent uncompressed.
      () => finish(undefined),
    );
  }
}

/** Returns undefined for `none`. @throws QuireError UNSUPPORTED if the compression is not available in this process */
export const loadCompressor = async (name: CompressionName): Promise<BatchCompressor | undefined> =>
  name === "none" ? undefined : new BatchCompressor(Compression[name], await loadCodec(name));
