/** Reads Mosquitto's password file and ACL file. No message repeats a line, which may hold a password. */
import { filterProblem } from "../../../../base/access/level-filters.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { ImportEntry } from "../../../../base/import-entry.ts";

export interface PasswordFile {
  /** By user. Empty if the file has several hashes for the user. */
  readonly hashes: ReadonlyMap<string, string>;
  readonly skipped: readonly ImportEntry[];
}

const ACCESSES = ["read", "write", "readwrite", "deny"] as const;

export interface AclLine {
  readonly number: number;
  readonly access: (typeof ACCESSES)[number];
  readonly filter: string;
}

export interface AclFile {
  /** The `topic` lines before the first `user` line. */
  readonly anonymous: readonly AclLine[];
  /** They apply to all clients, wherever they are in the file. */
  readonly patterns: readonly AclLine[];
  readonly users: ReadonlyMap<string, readonly AclLine[]>;
}

/** Removes ASCII's white space. Any other, such as U+00A0, is a part of a name. */
const trimmed = (text: string): string => text.replace(/^[ \t-\r]+|(?<![ \t-\r])[ \t-\r]+$/g, "");

/** A `#` begins a comment only at the start of a line. A lone carriage return ends no line, and no comment. */
const linesOf = (text: string): { number: number; line: string }[] =>
  text
    .split("\n")
    .map((line, at) => ({ number: at + 1, line: trimmed(line) }))
    .filter(({ line }) => line !== "" && !line.startsWith("#"));

function firstWord(text: string, separator: RegExp): [word: string, rest: string] {
  const end = `${text} `.search(separator);
  return [text.slice(0, end), trimmed(text.slice(end))];
}

/** @throws QuireError INVALID_FIELD if the text is another kind of file */
export function readPasswordFile(text: string, path: string): PasswordFile {
  const hashes = new Map<string, string>();
  const skipped: ImportEntry[] = [];
  const ambiguous = new Set<string>();
  for (const { number, line } of linesOf(text)) {
    const skip = (reason: string): void =>
      void skipped.push({ kind: "line", vhost: "", name: `${number} of ${path}`, outcome: "skipped", reason });
    // Mosquitto ignores empty fields, and those after the hash.
    const [name = "", hash = "", ...more] = line
      .split(":")
      .filter((field) => field !== "")
      .map(trimmed);
    if (name === "" || hash === "") skip("it does not have the form USER:HASH");
    else if (line.includes("\r")) skip("it has a carriage return without a line feed");
    else if (name.includes("\uFFFD")) skip("its name is not valid UTF-8; save the file as UTF-8");
    else if (!hash.startsWith("$") && more.length > 0)
      skip("no hash follows its first colon, so Mosquitto admits nobody with it");
    else if ((hashes.get(name) ?? hash) === hash) hashes.set(name, hash);
    else {
      // Mosquitto 2.0 takes the line that its hash table finds first, and 2.1 refuses the file.
      ambiguous.add(name);
      skip("an earlier line has the same user with another hash, so the user is left out; delete the outdated line");
    }
  }
  if (hashes.size === 0 && skipped.length > 0)
    throw new QuireError("INVALID_FIELD", `${path} has no line of the form USER:HASH; give Mosquitto's password_file`);
  for (const name of ambiguous) hashes.set(name, "");
  return { hashes, skipped };
}

/**
 * Like Mosquitto, refuses a file with an invalid line. Without a misspelt `user` or `deny`, the rest would allow more.
 *
 * @throws QuireError INVALID_FIELD
 */
export function readAclFile(text: string, path: string): AclFile {
  const anonymous = [] as AclLine[];
  const patterns = [] as AclLine[];
  const users = new Map<string, AclLine[]>();
  let section = anonymous;
  for (const { number, line } of linesOf(text)) {
    const invalid = (problem: string): QuireError =>
      new QuireError("INVALID_FIELD", `line ${number} of ${path} ${problem}; correct it, and repeat the import`);
    if (line.includes("\uFFFD"))
      throw invalid("has a character that is not valid in UTF-8, as in a file saved as Latin-1");
    if (line.includes("\r")) throw invalid("has a carriage return without a line feed");
    const [keyword, rest] = firstWord(line, /[ \t]/);
    if (!["user", "topic", "pattern"].includes(keyword)) throw invalid("does not begin with user, topic or pattern");
    if (rest === "") throw invalid(`has nothing after ${keyword}`);
    if (keyword === "user") {
      section = users.getOrInsert(rest, []);
      continue;
    }
    // After a tab, Mosquitto takes the access for the beginning of the topic, so such a line allows nothing of use.
    const [word, more] = firstWord(rest, / /);
    const access = more === "" ? "readwrite" : ACCESSES.find((each) => each === word);
    if (access === undefined) throw invalid(`needs one of ${ACCESSES.join(", ")} before its topic`);
    const filter = more || word;
    const problem = filter.startsWith("$share/") ? undefined : filterProblem(filter);
    if (problem !== undefined) throw invalid(`has a topic that ${problem}`);
    (keyword === "topic" ? section : patterns).push({ number, access, filter });
  }
  return { anonymous, patterns, users };
}
