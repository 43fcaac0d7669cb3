import { type OpenFile, totalBytes } from "../files.ts";
import { isSegmentName } from "../segments/segment.ts";

/** A file in a `SmallFolder`. */
export interface SmallFile {
  /** Undefined after the file was removed or replaced. */
  name: string | undefined;
  /** Never changed in place, because it may be a slice of the saved image. */
  bytes: Buffer;
  /** Whether the database has the file, or is about to. */
  isSaved: boolean;
}

/** See `SmallFolder`. */
interface FolderOfFile {
  readonly moving: Promise<void> | undefined;
  holds(moreBytes: number): boolean;
  setBytes(file: SmallFile, bytes: Buffer): void;
  save(): Promise<void>;
  moveOut(): Promise<void>;
  closed(opened: OpenSmallFile): void;
}

/** Not `queueMicrotask`, which the fake timers of Jest replace, also for a test cluster. */
const later = (run: () => void): void => void Promise.resolve().then(run);

/** An open file of a small log. Its calls wait while the log moves to the disk, and then go to the file there. */
export class OpenSmallFile implements OpenFile {
  readonly file: SmallFile;
  readonly mode: "read" | "write";
  readonly #folder: FolderOfFile;
  #onDisk: OpenFile | undefined;

  constructor(folder: FolderOfFile, file: SmallFile, mode: "read" | "write") {
    this.#folder = folder;
    this.file = file;
    this.mode = mode;
  }

  continueIn(onDisk: OpenFile): void {
    this.#onDisk = onDisk;
    this.file.bytes = Buffer.alloc(0);
  }

  write(
    chunks: readonly Buffer[],
    position: number,
    done: (error: Error | null, bytesWritten: number) => void,
    isSyncNext?: boolean,
  ): void {
    if (this.#onDisk !== undefined) return this.#onDisk.write(chunks, position, done, isSyncNext);
    const { file } = this;
    const again = (): void => this.write(chunks, position, done, isSyncNext);
    const { moving } = this.#folder;
    if (moving !== undefined) return void moving.then(again);
    const count = totalBytes(chunks);
    const size = Math.max(file.bytes.length, position + count);
    // Only entries cause a move. Otherwise, the checkpoints of a stopping broker could move thousands of logs.
    if (isSegmentName(file.name ?? "") && !this.#folder.holds(size - file.bytes.length))
      return void this.#folder.moveOut().then(again, (error: Error) => done(error, 0));
    const bytes = Buffer.concat([file.bytes], size);
    let at = position;
    for (const chunk of chunks) at += chunk.copy(bytes, at);
    this.#folder.setBytes(file, bytes);
    later(() => done(null, count));
  }

  sync(done: (error: Error | null) => void): void {
    if (this.#onDisk !== undefined) return this.#onDisk.sync(done);
    const { moving } = this.#folder;
    if (moving !== undefined) return void moving.then(() => this.sync(done));
    this.#save().then(() => done(null), done);
  }

  read(
    into: Buffer,
    position: number,
    done: (error: Error | null, bytesRead: number) => void,
    isReadOnce?: boolean,
  ): void {
    if (this.#onDisk !== undefined) return this.#onDisk.read(into, position, done, isReadOnce);
    const count = this.file.bytes.subarray(position).copy(into);
    later(() => done(null, count));
  }

  truncate(bytes: number): Promise<void> {
    if (this.#onDisk !== undefined) return this.#onDisk.truncate(bytes);
    const { moving } = this.#folder;
    if (moving !== undefined) return moving.then(() => this.truncate(bytes));
    this.#folder.setBytes(this.file, Buffer.concat([this.file.bytes], bytes));
    return this.#save();
  }

  async close(): Promise<void> {
    const { moving } = this.#folder;
    if (moving !== undefined) return moving.then(() => this.close());
    this.#folder.closed(this);
    await this.#onDisk?.close();
  }

  /** A new file needs no write: the write that saves its name also saves its bytes. */
  async #save(): Promise<void> {
    if (this.file.isSaved) await this.#folder.save();
  }
}
