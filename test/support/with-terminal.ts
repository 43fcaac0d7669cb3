/** Lets a test choose whether the command line formats its output for a person or for a script. */
export function withTerminal<T>(isTerminal: boolean, format: () => T): T {
  const { isTTY } = process.stdout;
  process.stdout.isTTY = isTerminal;
  try {
    return format();
  } finally {
    process.stdout.isTTY = isTTY;
  }
}
