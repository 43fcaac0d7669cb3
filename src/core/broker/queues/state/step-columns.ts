/**
 * The binary part of an entry with steps: the `tenants` of grants and the packed `results` of settlements. In JSON,
 * such a field then has only the number of its items. The columns follow in the order of their steps (`bytes.ts`):
 * tenants as the bytes of little-endian doubles, and results as the length of each, then the bytes of all.
 */
import { PackedResults } from "../../../../base/queues/packed-results.ts";
import type { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { corruptEntry } from "../../formats/corrupt-entry.ts";

interface WithColumns {
  readonly kind: string;
  readonly tenants?: readonly number[] | undefined;
  readonly results?: unknown;
}

const TENANT_BYTES = 8;

export const hasColumn = ({ kind, tenants, results }: WithColumns): boolean =>
  (kind === "grant" && tenants !== undefined) || results instanceof PackedResults;

/** Returns the rest of the step. */
export function writeColumn(step: WithColumns, writer: ByteWriter): object {
  const { kind, tenants, results } = step;
  if (results instanceof PackedResults) {
    results.ends.forEach((end, at, ends) => writer.number(at === 0 ? end : end - (ends[at - 1] as number)));
    writer.bytes(results.bytes);
    return { ...step, results: results.ends.length };
  }
  if (kind !== "grant" || tenants === undefined) return step;
  const bytes = Buffer.allocUnsafe(TENANT_BYTES * tenants.length);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at < tenants.length; at++) view.setFloat64(TENANT_BYTES * at, tenants[at] as number, true);
  writer.bytes(bytes);
  return { ...step, tenants: tenants.length };
}

/** Returns the step with its column, if it has one. Results are slices of the entry. @throws QuireError LOG_CORRUPT */
export function readColumn(step: object, reader: ByteReader): object {
  if ("results" in step && typeof step.results === "number")
    return { ...step, results: readResults(step.results, reader) };
  if ("tenants" in step && typeof step.tenants === "number")
    return { ...step, tenants: readTenants(step.tenants, reader) };
  return step;
}

function readResults(count: number, reader: ByteReader): PackedResults {
  if (!Number.isInteger(count) || count < 0 || count > reader.left) throw corruptEntry(`a step has ${count} results`);
  const ends = new Array<number>(count);
  let end = 0;
  for (let at = 0; at < count; at++) {
    end += reader.number();
    ends[at] = end;
  }
  const bytes = reader.bytes();
  if (bytes.length !== end) throw corruptEntry(`the results of a step have ${bytes.length} bytes instead of ${end}`);
  return new PackedResults(bytes, ends);
}

function readTenants(count: number, reader: ByteReader): number[] {
  const bytes = reader.bytes();
  if (!Number.isInteger(count) || bytes.length !== TENANT_BYTES * count)
    throw corruptEntry(`${count} tenants cannot have ${bytes.length} bytes`);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const tenants: number[] = [];
  for (let at = 0; at < count; at++) {
    const tenant = view.getFloat64(TENANT_BYTES * at, true);
    if (!Number.isSafeInteger(tenant)) throw corruptEntry(`${tenant} is not the id of a tenant`);
    tenants.push(tenant);
  }
  return tenants;
}
