import type { Readable } from "node:stream";
import { QuireError } from "../../base/errors.ts";
import { isBlank, type LineFormat, type LineRecord, parseLine } from "./parse-line.ts";
import type { NumberedLine } from "./split-lines.ts";

/** The maximum number of lines that are sent and not yet acknowledged. The client also has a limit in bytes. */
const LINES_IN_FLIGHT_MAX = 5_000;
/** The maximum number of failed lines that are reported with a message. */
const FAILURES_SHOWN_MAX = 10;

export interface LineSenderOptions {
  readonly format: LineFormat;
  readonly read: (input: Readable) => AsyncIterable<readonly NumberedLine[]>;
  readonly send: (record: LineRecord) => Promise<unknown>;
  /** Called with messages for the user about the first lines that fail, but not about `fatalError`. */
  readonly onFailure: (message: string) => void;
  readonly onProgress: (sender: LineSender) => void;
}

/**
 * Sends lines as records, and waits for acknowledgements while too many lines are in flight. If a line fails, it is
 * counted, and sending continues. Sending ends if the topic or the partition does not exist, or if the cluster is too
 * old for the options of jobs.
 */
export class LineSender {
  acknowledged = 0;
  failed = 0;
  /** The size of all acknowledged lines with their newlines. */
  bytes = 0;
  /**
   * The error that ended sending. Set by this class if all further lines would fail too, and by the caller of
   * `sendAll` if the input is invalid or cannot be read.
   */
  fatalError: QuireError | undefined;
  #inFlight = 0;
  #onSettled: () => void = () => {};
  #stopReading: () => void = () => {};
  readonly #options: LineSenderOptions;

  constructor(options: LineSenderOptions) {
    this.#options = options;
  }

  /**
   * Sends the lines of `input`. Resolves when every sent line has been acknowledged or has failed. Stops reading at an
   * interruption or a fatal error.
   *
   * @throws the error of the input, if the input is invalid or cannot be read
   */
  async sendAll(input: Readable, interrupted: AbortSignal): Promise<void> {
    const stopReading = (): void => {
      input.destroy();
    };
    this.#stopReading = stopReading;
    const { read, format } = this.#options;
    interrupted.addEventListener("abort", stopReading, { once: true });
    try {
      for await (const group of read(input)) {
        for (const line of group) {
          if (this.fatalError !== undefined) return;
          if (isBlank(line.text, format)) continue;
          this.#sendLine(line);
          await this.#untilInFlightBelow(LINES_IN_FLIGHT_MAX);
        }
        this.#options.onProgress(this);
      }
    } catch (thrown) {
      if (!interrupted.aborted && this.fatalError === undefined) throw thrown;
    } finally {
      interrupted.removeEventListener("abort", stopReading);
      await this.#untilInFlightBelow(1);
    }
  }

  #sendLine({ number, text: line }: NumberedLine): void {
    this.#inFlight += 1;
    this.#sendRecord(line).then(
      () => {
        this.acknowledged += 1;
        this.bytes += line.length + 1;
        this.#settled();
      },
      (thrown: unknown) => {
        this.#lineFailed(number, thrown);
        this.#settled();
      },
    );
  }

  /** Sends one line. Calls `send` synchronously, which keeps the order of the lines. Rejects if the line fails. */
  async #sendRecord(line: Buffer): Promise<void> {
    await this.#options.send(parseLine(line, this.#options.format));
  }

  #settled(): void {
    this.#inFlight -= 1;
    this.#onSettled();
  }

  #lineFailed(line: number, thrown: unknown): void {
    this.failed += 1;
    if (isFatal(thrown)) {
      this.fatalError ??= thrown;
      this.#stopReading();
      return;
    }
    if (this.failed > FAILURES_SHOWN_MAX) return;
    this.#options.onFailure(`quire: line ${line}: ${thrown instanceof Error ? thrown.message : String(thrown)}`);
    if (this.failed === FAILURES_SHOWN_MAX)
      this.#options.onFailure("quire: further failures are counted and not shown");
  }

  async #untilInFlightBelow(count: number): Promise<void> {
    while (this.#inFlight >= count) {
      await new Promise<void>((resolve) => {
        this.#onSettled = resolve;
      });
      this.#options.onProgress(this);
    }
  }
}

const isFatal = (thrown: unknown): thrown is QuireError =>
  thrown instanceof QuireError &&
  (["TOPIC_NOT_FOUND", "PARTITION_NOT_FOUND", "PERMISSION_DENIED"].includes(thrown.reason) ||
    thrown.status === "UNAUTHENTICATED");
