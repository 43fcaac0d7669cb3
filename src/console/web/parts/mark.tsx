import type { ComponentChildren } from "preact";

export type Severity = "good" | "warning" | "bad";

const SHAPES: Readonly<Record<Severity, string>> = { good: "●", warning: "▲", bad: "■" };
const WORDS: Readonly<Record<Severity, string>> = { good: "Good", warning: "Warning", bad: "Critical" };

/** A shape in the colour of its meaning. Text beside it, or the hidden word, repeats the meaning. */
export const Mark = ({ severity }: { readonly severity: Severity }) => (
  <span class={`mark ${severity}`}>
    <span aria-hidden="true">{SHAPES[severity]}</span>
    <span class="unseen">{WORDS[severity]}: </span>
  </span>
);

/** A condition in words, with its mark. */
export const Condition = ({
  severity,
  children,
}: {
  readonly severity: Severity;
  readonly children: ComponentChildren;
}) => (
  <span class="condition">
    <Mark severity={severity} /> {children}
  </span>
);
