import type { Signal } from "@preact/signals";

/**
 * The buttons below a list whose pages have tokens. `tokens` has those of all pages up to the shown one, except for the
 * first page.
 */
export function TokenPages({
  tokens,
  next,
}: {
  readonly tokens: Signal<readonly string[]>;
  readonly next: string | undefined;
}) {
  const after = tokens.value.at(-1);
  const turnTo = (pages: readonly string[]): void => {
    tokens.value = pages;
    scrollTo(0, 0);
  };
  if ((next ?? after) === undefined) return null;
  return (
    <nav class="pages" aria-label="Pages">
      <button type="button" disabled={after === undefined} onClick={() => turnTo(tokens.value.slice(0, -1))}>
        Previous
      </button>
      <span>Page {tokens.value.length + 1}</span>
      <button
        type="button"
        disabled={next === undefined || next === after}
        onClick={() => turnTo(tokens.value.concat(next ?? []))}
      >
        Next
      </button>
    </nav>
  );
}
