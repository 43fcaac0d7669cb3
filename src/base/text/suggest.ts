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
  return distance(meant, nearest) <= Math.max(2, meant.length / 3)
    ? known.find((word) => plain(word) === nearest)
    : undefined;
}

const SUGGESTIONS_MAX = 5;

/**
 * For the names of flags and commands. Returns those that begin with `wrong`, otherwise the most similar one, otherwise
 * those that share a word with it.
 */
export function suggestions(wrong: string, known: readonly string[]): string[] {
  const start = wrong.toLowerCase();
  const longer = start.length < 2 ? [] : known.filter((name) => name.startsWith(start));
  const similar = suggest(wrong, known);
  if (longer.length === 0 && similar !== undefined) return [similar];
  const [word = ""] = start.split(/[-_.]/);
  const related = word.length < 3 ? [] : known.filter((name) => name.split("-").includes(word));
  return (longer.length > 0 ? longer : related).slice(0, SUGGESTIONS_MAX);
}
