import { type Draw, mutate, pick } from "../../../fuzz/mutator.ts";

const TEXTS = [
  "",
  " ",
  "*",
  "%",
  "%DLQ%",
  "%RETRY%g",
  "__proto__",
  "constructor",
  "a\0b",
  "\ud800",
  "ü",
  "..",
  "_quire",
  "-1",
  "||",
  "(".repeat(500),
  "x".repeat(127),
  "x".repeat(70_000),
];
const NUMBERS = [
  0,
  1,
  2,
  3,
  4,
  5,
  6,
  -1,
  1_000,
  2 ** 31 - 1,
  -(2 ** 31),
  2 ** 43,
  Number.MAX_SAFE_INTEGER,
  Number.MIN_SAFE_INTEGER,
];

/** Returns a copy in which one value is missing, repeated or extreme. */
export function changed(value: unknown, draw: Draw): unknown {
  if (typeof value === "number") return pick(draw, NUMBERS);
  if (typeof value === "boolean") return !value;
  if (typeof value === "string") {
    const at = draw(value.length + 1);
    return draw(2) === 0 ? pick(draw, TEXTS) : value.slice(0, at) + pick(draw, ["", ...NUMBERS]) + value.slice(at + 1);
  }
  if (Buffer.isBuffer(value)) return mutate([value], draw);
  if (Array.isArray(value)) return [...(draw(4) === 0 ? [...value, ...value] : []), changed(value[0], draw)];
  const [key, inner] = pick(draw, Object.entries(value as object));
  const { [key]: _, ...others } = value as Record<string, unknown>;
  if (draw(6) > 0) return { ...others, [key]: changed(inner, draw) };
  return typeof inner === "string" ? { ...others, [pick(draw, TEXTS)]: inner } : others;
}
