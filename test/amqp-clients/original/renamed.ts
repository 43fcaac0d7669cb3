/** Stands for the name of the match in a step, because each replay has another name. It has the same length. */
export const MATCH = "this-match-";

/** Returns a copy of plain data with a text replaced in all strings, keys and buffers. */
export function renamed<T>(value: T, from: string, to: string): T {
  if (typeof value === "string") return value.replaceAll(from, to) as T;
  if (Buffer.isBuffer(value)) return Buffer.from(value.toString("latin1").replaceAll(from, to), "latin1") as T;
  if (Array.isArray(value)) return value.map((item) => renamed(item, from, to)) as T;
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(renamed(Object.entries(value), from, to)) as T;
}

/** Fills a name up to a number of bytes with characters of two bytes. */
export function padded(name: string, bytes: number): string {
  const missing = bytes - Buffer.byteLength(name);
  return `${name}${"é".repeat(Math.floor(missing / 2))}${"_".repeat(missing % 2)}`;
}
