import { CloseRow, Dialog, openDialog } from "../parts/dialog.tsx";

const KEYS: readonly (readonly [key: string, effect: string])[] = [
  ["/", "Filter or search"],
  ["↑ ↓", "Move through the rows"],
  ["Enter", "Open the row"],
  ["Esc", "Close a dialog, or leave a field"],
  ["?", "Show these keys"],
];

export const showKeys = (): void =>
  openDialog(
    <Dialog title="Keys">
      <dl class="keys">
        {KEYS.map(([key, effect]) => (
          <div key={key}>
            <dt>
              <kbd>{key}</kbd>
            </dt>
            <dd>{effect}</dd>
          </div>
        ))}
      </dl>
      <CloseRow />
    </Dialog>,
  );

const isTyping = (target: EventTarget | null): boolean =>
  target instanceof Element && target.matches("input, textarea, select, [contenteditable]");

/** Moves the focus to the next or previous row. Returns false if there is none. */
function moveRow(step: 1 | -1): boolean {
  const rows = [...document.querySelectorAll<HTMLElement>("main [data-row]")];
  const at = rows.findIndex((row) => row.matches(":focus"));
  const next = rows[at === -1 ? (step === 1 ? 0 : -1) : at + step];
  next?.focus();
  next?.scrollIntoView({ block: "nearest" });
  return next !== undefined;
}

export function listenForKeys(): void {
  document.addEventListener("keydown", (event) => {
    const { key, target } = event;
    if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector("dialog[open]") !== null) return;
    if (key === "Escape" && target instanceof HTMLElement && isTyping(target)) target.blur();
    const isInFilter = target instanceof Element && target.matches("[data-filter]") && key === "ArrowDown";
    if (isTyping(target) && !isInFilter) return;
    if (key === "ArrowDown" || key === "ArrowUp") {
      if (target instanceof Element && target.closest("pre") !== null) return;
      if (moveRow(key === "ArrowDown" ? 1 : -1)) event.preventDefault();
    } else if (key === "/") {
      const filter = document.querySelector<HTMLInputElement>("main [data-filter]");
      if (filter === null) return;
      event.preventDefault();
      filter.focus();
      filter.select();
    } else if (key === "?") {
      event.preventDefault();
      showKeys();
    }
  });
}
