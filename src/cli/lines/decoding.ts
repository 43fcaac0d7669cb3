import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import type { ReceivedRecord } from "../../client/index.ts";
import { registryAddress } from "../../tools/registry/fetch-schema.ts";
import { RecordDecoder } from "../../tools/registry/record-decoder.ts";
import { printMessage } from "../output/print.ts";

/** The JSON of the parts of a record that a schema registry has explained. */
export interface DecodedParts {
  readonly key?: string | undefined;
  readonly value?: string | undefined;
}

export type Decode = (record: ReceivedRecord<unknown>) => Promise<DecodedParts>;

const WARNINGS_MAX = 10;

/**
 * The returned function warns of bytes that it cannot decode. It throws if the registry does not answer, because a
 * group would count records as processed that nobody could read.
 *
 * @throws QuireError INVALID_SETTING
 */
export function decodingWith(url: string): Decode {
  const decoder = new RecordDecoder(registryAddress(url, "--registry"), systemClock);
  const warned = new Set<number>();
  const jsonOf = (bytes: Buffer | undefined, { partition, offset }: ReceivedRecord<unknown>): string | undefined => {
    const decoded = decoder.decode(bytes);
    if (decoded === undefined || "json" in decoded) return decoded?.json;
    if (decoded.isRegistryDown) throw new QuireError("REGISTRY_UNAVAILABLE", decoded.problem);
    if (warned.has(decoded.schemaId) || warned.size === WARNINGS_MAX) return undefined;
    warned.add(decoded.schemaId);
    printMessage(`Warning: offset ${offset} of partition ${partition} is not decoded: ${decoded.problem}`);
    return undefined;
  };
  return async (record) => {
    await decoder.prepare([record]);
    return { key: jsonOf(record.keyBytes, record), value: jsonOf(record.valueBytes, record) };
  };
}

/** Returns what `--filter` searches, and what a plain line shows. */
export const withDecoded = (
  { keyBytes, valueBytes, headers, isTombstone }: ReceivedRecord<unknown>,
  { key, value }: DecodedParts,
): Pick<ReceivedRecord<unknown>, "keyBytes" | "valueBytes" | "headers" | "isTombstone"> => ({
  keyBytes: key === undefined ? keyBytes : Buffer.from(key),
  valueBytes: value === undefined ? valueBytes : Buffer.from(value),
  headers,
  isTombstone,
});

/** Adds fields to a line of `--json`. It keeps the bytes, so that `quire produce --records` can still copy it. */
export function addDecoded(line: string, { key, value }: DecodedParts): string {
  const fields = (key ? `,"decodedKey":${key}` : "") + (value ? `,"decodedValue":${value}` : "");
  return `${line.slice(0, -"}\n".length)}${fields}}\n`;
}
