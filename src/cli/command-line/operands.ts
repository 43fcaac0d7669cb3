/**
 * Marks an operand that begins with `-` or is `help`, so that yargs does not treat it as an option. The mark is a zero
 * byte, which no argument of a process can contain.
 */
const MARK = "\0";

/**
 * Moves the operands after `--` (POSIX, guideline 10) to the place where yargs expects them: after the words of the
 * command. Otherwise, yargs would not pass them to the command.
 *
 * @param names the names of all commands. They show where the command is, because options may come before it.
 */
export function operandsFirst(args: readonly string[], names: readonly string[]): string[] {
  const end = args.indexOf("--");
  if (end === -1) return [...args];
  const before = args.slice(0, end);
  const operands = args
    .slice(end + 1)
    .map((operand) => (operand.startsWith("-") || operand === "help" ? MARK + operand : operand));
  const command = Math.max(
    0,
    before.findIndex((arg) => names.includes(arg)),
  );
  const words = before.slice(command).findIndex((arg) => arg.startsWith("-"));
  const at = words === -1 ? before.length : command + words;
  return [...before.slice(0, at), ...operands, ...before.slice(at)];
}

export const withoutMark = (text: string): string => text.replaceAll(MARK, "");
