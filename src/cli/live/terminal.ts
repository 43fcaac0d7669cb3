import { emitKeypressEvents, type Key } from "node:readline";
import { systemClock } from "../../base/system-ports.ts";

/** A terminal whose whole screen a command uses. */
export interface Terminal {
  readonly columns: number;
  readonly rows: number;
  readonly hasColours: boolean;
  write(text: string): void;
  /** Calls `run` with each key: a character, or a name such as `up` or `ctrl+c`. */
  onKey(run: (key: string) => void): void;
  /** Calls `run` when the size or what is on the screen has changed, so that all lines must be written again. */
  onChange(run: () => void): void;
  /** Shows again what was on the screen before. Does nothing if it is called again. */
  [Symbol.dispose](): void;
}

/**
 * Control sequences of xterm, which other terminals share: the alternate screen keeps what was on the screen before,
 * and without automatic wrapping, no line can take two rows.
 */
const OPEN = "\u001b[?1049h\u001b[?25l\u001b[?7l";
const CLOSE = "\u001b[?7h\u001b[?25h\u001b[?1049l";
/** The size of a terminal that does not report its size. */
const DEFAULT_SIZE = { columns: 80, rows: 24 };

/** The time after which a process that cannot be suspended shows its screen again. */
const SUSPEND_MS = 100;

/**
 * Opens the terminal of this process. It is also closed if the process ends before it is disposed. Ctrl-Z suspends
 * the process.
 */
export function openTerminal(): Terminal {
  const { stdin, stdout } = process;
  const hasKeys = stdin.isTTY === true;
  let isOpen = true;
  let changed = (): void => {};
  const show = (): void => {
    stdout.write(OPEN);
    // The shell may have changed the mode while this process was suspended. Node then sets the same mode again only
    // after another one.
    if (hasKeys) stdin.setRawMode(false).setRawMode(true).resume();
    changed();
  };
  const hide = (): void => {
    stdout.write(CLOSE);
    if (hasKeys) stdin.setRawMode(false).pause();
  };
  const resume = (): void => {
    if (isOpen) show();
  };
  const close = (): void => {
    if (!isOpen) return;
    isOpen = false;
    hide();
    process.off("exit", close).off("uncaughtExceptionMonitor", close).off("SIGCONT", resume);
  };
  // Node prints an uncaught error after the second event, and the user could not see it on the alternate screen.
  process.on("exit", close).on("uncaughtExceptionMonitor", close).on("SIGCONT", resume);
  if (hasKeys) emitKeypressEvents(stdin);
  show();
  const suspend = (): void => {
    if (process.platform === "win32") return;
    hide();
    // Like a terminal, this suspends the whole job, for example also npx, for which the shell waits.
    process.kill(0, "SIGTSTP");
    // A process without a shell that could resume it is not suspended.
    systemClock.after(SUSPEND_MS, resume);
  };
  return {
    get columns() {
      return stdout.columns || DEFAULT_SIZE.columns;
    },
    get rows() {
      return stdout.rows || DEFAULT_SIZE.rows;
    },
    hasColours: stdout.hasColors(),
    write: (text) => void stdout.write(text),
    onKey: (run) =>
      void stdin.on("keypress", (character: string | undefined, key: Key) => {
        const name = keyName(character, key);
        if (isOpen) name === "ctrl+z" ? suspend() : run(name);
      }),
    onChange: (run) => {
      changed = run;
      stdout.on("resize", () => isOpen && run());
    },
    [Symbol.dispose]: close,
  };
}

function keyName(character: string | undefined, { name = "", ctrl, meta, sequence = "" }: Key): string {
  if (ctrl === true) return `ctrl+${name}`;
  const isCharacter = character !== undefined && meta !== true && character >= " " && character !== "\u007f";
  return isCharacter ? character : name || sequence;
}
