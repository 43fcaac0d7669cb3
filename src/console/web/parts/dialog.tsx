import { signal } from "@preact/signals";
import { type ComponentChildren, createContext } from "preact";
import { useContext, useLayoutEffect, useRef } from "preact/hooks";
import { enterDialog } from "../shell/browser-history.ts";

interface Opening {
  readonly id: number;
  readonly dialog: ComponentChildren;
  readonly close: () => void;
}

const opened = signal<Opening | undefined>(undefined);
let openings = 0;

const Close = createContext((): void => {});

/** Closes the open dialog, whichever it is. Returns whether there was one. */
function closeAny(): boolean {
  const wasOpen = opened.value !== undefined;
  opened.value = undefined;
  return wasOpen;
}

/** Opens a dialog in place of any other. The browser's Back button closes it, and so does a change of the page. */
export function openDialog(dialog: ComponentChildren): void {
  const id = ++openings;
  const close = (): void => {
    if (opened.value?.id === id) opened.value = undefined;
  };
  enterDialog(closeAny);
  opened.value = { id, dialog, close };
}

/**
 * Returns a function that closes the surrounding dialog and no other: the event `close` and the end of a change can
 * arrive when the next dialog is open.
 */
export const useCloseDialog = (): (() => void) => useContext(Close);

export function DialogPlace() {
  if (opened.value === undefined) return null;
  const { id, dialog, close } = opened.value;
  return (
    <Close.Provider key={id} value={close}>
      {dialog}
    </Close.Provider>
  );
}

/** Ends a dialog that has no other buttons. */
export const CloseRow = () => (
  <form method="dialog" class="actions">
    <button type="submit">Close</button>
  </form>
);

/** A modal dialog. The browser keeps the focus inside, and gives it back afterwards. */
export function Dialog({
  title,
  children,
  wide = false,
}: {
  readonly title: string;
  readonly children: ComponentChildren;
  readonly wide?: boolean;
}) {
  const element = useRef<HTMLDialogElement>(null);
  const close = useCloseDialog();
  // An ordinary effect ends after the element has left the document, when `close` no longer returns the focus.
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    return () => dialog?.close();
  }, []);
  return (
    <dialog ref={element} class={wide ? "wide" : ""} aria-labelledby="dialog-title" onClose={close}>
      <h2 id="dialog-title">{title}</h2>
      {children}
    </dialog>
  );
}
