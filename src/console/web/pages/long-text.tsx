import { useSignal } from "@preact/signals";
import { formatCount } from "../model/format.js";

/**
 * This many characters are shown at first, and ten times as many after each click, because browsers are slow with long
 * texts.
 */
const SHOWN = 20_000;
const GROWTH = 10;

interface LongTextProps {
  /** The length of the whole text, in the unit that `unit` names. */
  readonly length: number;
  readonly unit: "characters" | "bytes";
  /** `auto`: the direction of the first letter. */
  readonly direction?: "ltr" | "auto";
  /** Returns the text of the first `end` characters or bytes. */
  readonly textOf: (end: number) => string;
}

/** A text that appears in steps. */
export function LongText({ length, unit, direction = "ltr", textOf }: LongTextProps) {
  const shown = useSignal(SHOWN);
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard can scroll only what has the focus. */}
      <pre tabIndex={0} dir={direction}>
        {textOf(shown.value)}
      </pre>
      {length > shown.value && (
        <p class="muted">
          The first {formatCount(shown.value)} of {formatCount(length)} {unit}{" "}
          <button
            type="button"
            class="link"
            onClick={() => {
              shown.value *= GROWTH;
            }}
          >
            Show more
          </button>
        </p>
      )}
    </>
  );
}
