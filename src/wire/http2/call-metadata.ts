import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http2";

type Value = string | Buffer;

/** The part of grpc-js's class of this name that a client needs. The values of keys that end in `-bin` are bytes. */
export class Metadata {
  readonly #values = new Map<string, Value[]>();

  static fromHttp2Headers(headers: IncomingHttpHeaders): Metadata {
    const metadata = new Metadata();
    for (const [key, given = []] of Object.entries(headers)) {
      const texts = [given].flat().map(String);
      const isBinary = key.endsWith("-bin");
      const bytesOf = (text: string): Buffer[] => text.split(",").map((part) => Buffer.from(part.trim(), "base64"));
      metadata.#values.set(key, isBinary ? texts.flatMap(bytesOf) : texts);
    }
    return metadata;
  }

  set(key: string, value: Value): void {
    this.#values.set(key, [value]);
  }

  get(key: string): Value[] {
    return this.#values.get(key) ?? [];
  }

  toHttp2Headers(): OutgoingHttpHeaders {
    const textOf = (value: Value): string => (typeof value === "string" ? value : value.toString("base64"));
    return Object.fromEntries([...this.#values].map(([key, values]) => [key, values.map(textOf)]));
  }
}
