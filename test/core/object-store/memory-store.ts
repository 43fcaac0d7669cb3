import { type ByteRange, byKey, type Store, type StoredFile } from "../../../src/core/object-store/store.ts";

export class MemoryStore implements Store {
  readonly name = "memory";
  readonly files = new Map<string, { readonly content: Buffer; readonly modifiedMs: number }>();
  nowMs = 0;

  async put(key: string, content: Buffer): Promise<void> {
    this.files.set(key, { content, modifiedMs: this.nowMs });
  }

  async get(key: string, range?: ByteRange): Promise<Buffer | undefined> {
    return this.files.get(key)?.content.subarray(range?.from, range?.to);
  }

  async *pages(folder: string): AsyncIterable<StoredFile[]> {
    yield await this.list(folder);
  }

  async list(folder: string): Promise<StoredFile[]> {
    const files = [...this.files].filter(([key]) => key.startsWith(`${folder}/`));
    return files.map(([key, { content, modifiedMs }]) => ({ key, bytes: content.length, modifiedMs })).sort(byKey);
  }

  async delete(key: string): Promise<void> {
    this.files.delete(key);
  }
}
