/**
 * The expiry times in a record index, in the form in which MQTT's feeds get them: pairs of a position and a time
 * (`bytes.ts`).
 */
import type { Frame } from "../../../base/records/frame.ts";
import { ByteReader, ByteWriter } from "./bytes.ts";
import { decodeJobIndex } from "./job-index.ts";
import { jobIndexOf } from "./merged-index.ts";

/** Returns undefined if no job of the frame expires. */
export function encodeExpiries(frame: Frame): Buffer | undefined {
  const index = jobIndexOf(frame);
  const expiring = index && decodeJobIndex(index).jobs.filter(({ expiresMs }) => expiresMs !== 0);
  if (!expiring?.length) return undefined;
  const writer = new ByteWriter();
  for (const { position, expiresMs } of expiring) {
    writer.number(position);
    writer.number(expiresMs);
  }
  return writer.written;
}

/** Returns the times by position. */
export function decodeExpiries(bytes: Buffer | undefined): ReadonlyMap<number, number> | undefined {
  if (bytes === undefined) return undefined;
  const times = new Map<number, number>();
  for (const reader = new ByteReader(bytes); reader.hasMore;) times.set(reader.number(), reader.number());
  return times;
}
