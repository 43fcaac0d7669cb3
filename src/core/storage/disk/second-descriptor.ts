import fs from "node:fs";

/** A further descriptor of an open file, with other flags such as O_DIRECT. Only Linux has one. */
export class SecondDescriptor {
  readonly #file: number;
  readonly #flags: number;
  /** The second descriptor, or its state while it is not open. `none`: it is not available, or the file is closed. */
  #descriptor: number | "unopened" | "opening" | "none" = process.platform === "linux" ? "unopened" : "none";
  #isClosed = false;
  #isRefused = false;
  #onOpened: (() => void) | undefined;

  /** @param file the first descriptor of the file */
  constructor(file: number, { flags }: { readonly flags: number }) {
    this.#file = file;
    this.#flags = flags;
  }

  /**
   * Returns the second descriptor, or undefined if it is not open yet or not available. The first call opens the
   * descriptor in the background.
   */
  get(): number | undefined {
    if (this.#descriptor === "unopened") this.#open();
    return typeof this.#descriptor === "number" && !this.#isRefused ? this.#descriptor : undefined;
  }

  /** Opens the descriptor. Resolves when `get` has its final result. Must not be called twice at a time. */
  opened(): Promise<void> {
    this.get();
    if (this.#descriptor !== "opening") return Promise.resolve();
    return new Promise((resolve) => {
      this.#onOpened = resolve;
    });
  }

  /**
   * Ends its use after the file system has refused a call: `get` returns undefined from then on. The descriptor stays
   * open until `close`, because other calls may be using it.
   */
  giveUp(): void {
    this.#isRefused = true;
  }

  /** Closes the second descriptor. Must not be called while a read or write uses it. */
  close(): void {
    this.#isClosed = true;
    if (typeof this.#descriptor === "number") fs.close(this.#descriptor, () => {});
    if (this.#descriptor !== "opening") this.#descriptor = "none";
  }

  /** Opens the file again through its first descriptor, because its path may belong to another file by now. */
  #open(): void {
    this.#descriptor = "opening";
    fs.open(`/proc/self/fd/${this.#file}`, this.#flags, (error, descriptor) => {
      this.#descriptor = error === null ? descriptor : "none";
      if (this.#isClosed) this.close();
      this.#onOpened?.();
    });
  }
}
