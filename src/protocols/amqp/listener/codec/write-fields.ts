/** The functions that write return the position after the field. */
import type { FieldTable } from "../../model/field-table.ts";
import { writeTable } from "../../model/table-codec.ts";

/** An upper bound, which is cheaper to find than the size. */
export const shortstrBytesMax = (text: string): number => 1 + 3 * text.length;

export const writeLonglong = (target: Buffer, at: number, value: number): number =>
  target.writeUInt32BE(value >>> 0, target.writeUInt32BE(Math.floor(value / 2 ** 32), at));

export function writeSizedTable(target: Buffer, at: number, table: FieldTable): number {
  const end = writeTable(target, at + 4, table);
  target.writeUInt32BE(end - at - 4, at);
  return end;
}
