import { useLayoutEffect, useRef } from "preact/hooks";
import type { Timer } from "../../../base/ports.ts";
import { browserClock } from "../browser-clock.ts";

const TYPING_MS = 200;

/** A text field that selects rows by their name. The key `/` focuses it. */
export function Filter({
  label,
  value,
  onChange,
}: {
  readonly label: string;
  readonly value: string;
  readonly onChange: (value: string) => void;
}) {
  const timer = useRef<Timer>(null);
  // An ordinary effect ends after the next paint. Until then, the timer could write the filter into the next page's
  // address.
  useLayoutEffect(() => () => timer.current?.cancel(), []);
  return (
    <input
      type="search"
      class="filter"
      data-filter=""
      aria-label={label}
      placeholder={label}
      defaultValue={value}
      autocomplete="off"
      spellcheck={false}
      onInput={({ currentTarget }) => {
        timer.current?.cancel();
        timer.current = browserClock.after(TYPING_MS, () => onChange(currentTarget.value.trim()));
      }}
    />
  );
}
