/**
 * Parses all advice with the parser of `quire`, without running it. A command checks most of its values only when it
 * runs, so those are not covered.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseCommandLine } from "../../../../src/cli/command-line/run-command-line.ts";
import { type Command, commands } from "./command-table.ts";
import { adviceIn, type CommandLine, isPlaceholder, optionOf, takesValue } from "./find-advice.ts";
import { type UserText, userTexts } from "./user-texts.ts";

/** Flags that no table of options has, by their program. */
const OTHER_FLAGS = Object.values({
  yargs: "--help --version",
  node: "--import --inspect --max-semi-space-size --max-old-space-size --initial-old-space-size",
  v8: "--heap-growing-percent --no-allocation-site-pretenuring",
  v8Buffers: "--external-memory-accounted-in-global-limit",
  v8Threads: "--v8-pool-size",
  turbofan: "--invocation-count-for-turbofan",
  youngGeneration: "--semi-space-growth-factor",
  docker: "--build-arg --format --ulimit",
  helm: "--create-namespace --set --set-file --no-hooks",
  linux: "--level --system --user-group --now",
  kafka: "--bootstrap-server",
  pnpm: "--allow-build",
  gunicorn: "--preload",
  pythonWorker: "--hang-timeout --close-timeout",
}).flatMap((flags) => flags.split(" "));

/** The strings of these files are names of CSS variables and of a thread. */
const WITHOUT_ADVICE = ["src/console/web/parts/chart-options.ts", "src/client/consume/start-member-thread.ts"];

/** These commands compose the command lines of others from several strings. */
const ADVISING_OTHERS = ["dev", "certs init"];

const texts = userTexts().filter(({ file }) => !WITHOUT_ADVICE.includes(file));

// A parse takes several milliseconds, and the same advice occurs often.
const acceptedFlags = new Set<string>();
const refusals = new Map<string, Promise<string | undefined>>();

function refusalOf(args: readonly string[]): Promise<string | undefined> {
  const parse = async (): Promise<undefined> => void (await parseCommandLine(args))?.check();
  return refusals.getOrInsertComputed(args.join("\0"), () =>
    parse().catch(({ message }: Error) => message.split("\n")[0]),
  );
}

const exampleValue = (command: Command | undefined, flag: string): string =>
  String(optionOf(command, flag)?.choices?.[0] ?? 1);

/** The parser accepts any text for such an option, so lines that differ only there are parsed once. */
function isFreeText(command: Command | undefined, given: readonly string[], at: number): boolean {
  const option = given[at - 1]?.startsWith("--") ? optionOf(command, given[at - 1] ?? "") : undefined;
  return option?.type === "string" && option.choices === undefined && !given[at]?.startsWith("-");
}

/** Fills in placeholders, and in an incomplete line also what the command requires. */
async function problemOf({ words, rest, operands, isComplete }: CommandLine): Promise<string | undefined> {
  const command = commands.find(({ name }) => name === words.join(" "));
  const given = rest.filter((word) => word !== "--help" && word !== "--version");
  const mayLack = !isComplete || given.length < rest.length;
  // The words are from the table of commands.
  if (given.length === 0 && mayLack) return undefined;
  const filled = given.map((word, at) =>
    isPlaceholder(word) || isFreeText(command, given, at) ? exampleValue(command, given[at - 1] ?? "") : word,
  );
  const refusal = await refusalOf([
    ...words,
    ...(mayLack && command !== undefined ? completed(command, filled, operands) : filled),
  ]);
  if (refusal === undefined)
    for (const word of given) if (word.startsWith("--")) acceptedFlags.add(`${command?.name} ${word}`);
  return refusal;
}

function completed(command: Command, given: readonly string[], operands: number): string[] {
  const required = Object.keys(command.options).filter(
    (name) => command.options[name]?.demandOption === true && !given.includes(`--${name}`),
  );
  const all = [...given, ...required.map((name) => `--${name}`)];
  const lacksValue = (word: string, next = "--"): boolean => next.startsWith("--") && takesValue(command, word);
  return [
    ...Array.from({ length: command.operandsMin - operands }, () => "1"),
    ...all.flatMap((word, at) => (lacksValue(word, all[at + 1]) ? [word, exampleValue(command, word)] : [word])),
  ];
}

/**
 * A flag in the file of a command belongs to that command, or to one that the same text names. Elsewhere it can belong
 * to any command.
 */
function ownersOf({ file }: UserText, lines: readonly CommandLine[]): readonly Command[] {
  const own = commands.filter(
    ({ name }) => file === `src/cli/commands/${name.replaceAll(" ", "-")}.ts` && !ADVISING_OTHERS.includes(name),
  );
  return own.length === 0
    ? commands
    : [...own, ...commands.filter(({ name }) => lines.some(({ words }) => words.join(" ") === name))];
}

async function problemsIn(text: UserText): Promise<string[]> {
  const { lines, bareFlags } = adviceIn(text);
  const problems: string[] = [];
  const check = async (line: CommandLine): Promise<void> => {
    const problem = await problemOf(line);
    if (problem !== undefined)
      problems.push(`${text.file}: quire ${[...line.words, ...line.rest].join(" ")}: ${problem}`);
  };
  for (const line of lines) await check(line);
  for (const flag of bareFlags.filter((each) => !OTHER_FLAGS.includes(each))) {
    const owners = ownersOf(text, lines).filter((command) => optionOf(command, flag) !== undefined);
    if (owners.some(({ name }) => acceptedFlags.has(`${name} ${flag}`))) continue;
    const [owner] = owners;
    if (owner === undefined) problems.push(`${text.file}: no command there has ${flag}`);
    else await check({ words: owner.name.split(" "), rest: [flag], operands: 0, isComplete: false });
  }
  return problems;
}

test("every command line and flag in the manual, a help text or a message is accepted", async () => {
  const examples = commands.flatMap(({ name, examples }) =>
    examples.map((text) => ({ file: `quire ${name} --help`, text, isShell: true })),
  );
  const problems: string[] = [];
  for (const text of [...examples, ...texts]) problems.push(...(await problemsIn(text)));
  assert.ok(problems.length === 0, problems.join("\n"));
});

test("wrong advice is found in a shell, in quotes, in prose, and as a bare flag", async () => {
  const claims: readonly (readonly [Partial<UserText>, RegExp])[] = [
    [{ text: "seq 3 | npx quire produce", isShell: true }, /an argument is missing/],
    [{ text: "Run `quire topic frobnicate`." }, /there is no command quire topic frobnicate/],
    [{ text: "then run quire group reset … --to earliest" }, /missing: --topic/],
    [{ text: "quire topic update --retention shortens it" }, /unknown argument: retention/],
    [{ text: "use `quire topic create … --flush never`" }, /--flush is never/],
    [{ text: "add `--frobnicate`" }, /no command there has --frobnicate/],
    [{ file: "src/cli/commands/topic-list.ts", text: "add --yes" }, /no command there has --yes/],
  ];
  for (const [text, problem] of claims)
    assert.match((await problemsIn({ file: "a.md", text: "", isShell: false, ...text })).join(), problem);
});

test("the texts include code blocks, messages, the console and the alerts", () => {
  const advised = texts.filter((text) => adviceIn(text).lines.length > 0);
  for (const place of ["docs/operate/backup.md", "src/tools/doctor/", "src/console/web/", "deploy/alerts.yml"]) {
    assert.ok(
      advised.some(({ file }) => file.startsWith(place)),
      place,
    );
  }
});
