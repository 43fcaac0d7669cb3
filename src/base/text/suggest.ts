import { closest, distance } from "fastest-levenshtein";

/** Returns the known name that is most similar to `wrong`, or undefined if none is similar. */
export function suggest(wrong: string, known: readonly string[]): string | undefined {
  const plain = (word: string): string =>
    word
      .toLowerCase()
      .replace(/^quire_/, "")
      .replace(/[^a-z0-9]/g, "");
  const meant = plain(wrong);
  if (meant === "" || known.length === 0) return undefined;
  // Users often omit the first part of a setting's name, such as `log.` in `log.level`.
  const exact = known.find((word) => plain(word) === meant || plain(word.replace(/^[a-z]+\./, "")) === meant);
  if (exact !== undefined) return exact;
  const nearest = closest(meant, known.map(plain));
  return distance(meant, nearest) <= Math.max(2, meant.length / 3) ? known.find((word) => plain(word) === nearest) : undefined;
}
