import { logIndex } from "../../../../base/ids.ts";
import { KIB, MIB } from "../../../../base/limits.ts";
import type { Replica } from "../../../replica/replica-ports.ts";
import { memoryForReads } from "../../../storage/log.ts";
import { type LogObject, LogObjectWriter } from "../objects/log-object.ts";
import { abortedAmong } from "./aborted-among.ts";
import type { TransferMemory } from "./transfers.ts";

const OUTLINE_ROOM = 16 * KIB;

/**
 * Makes an object of committed entries whose transactions have ended. It ends early when it has reached `bytes`.
 *
 * @throws QuireError the errors of `Log.read`
 */
export async function readObject(
  replica: Replica,
  { first, last, bytes }: { readonly first: number; readonly last: number; readonly bytes: number },
  memoryOf: TransferMemory,
): Promise<LogObject> {
  const readBytes = Math.min(MIB, bytes);
  const writer = new LogObjectWriter(memoryOf(bytes + readBytes + OUTLINE_ROOM));
  const memory = memoryForReads(readBytes);
  for (let next = first; next <= last && writer.bytes < bytes;) {
    const frames = await replica.log.read(logIndex(next), logIndex(last), readBytes, "whole", memory);
    const aborted = await abortedAmong(replica, frames);
    for (const frame of frames) if (writer.bytes < bytes) writer.add(frame, aborted.has(frame.index));
    next += frames.length;
  }
  return writer.finish();
}
