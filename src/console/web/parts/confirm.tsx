import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { messageOf } from "../shell/requests.js";
import { Dialog, openDialog, useCloseDialog } from "./dialog.js";

interface Confirmation {
  /** The question, with the names that are involved. */
  readonly title: string;
  /** The effect. */
  readonly children: ComponentChildren;
  /** The verb on the button. */
  readonly action: string;
  /** The text of the button that changes nothing. Default: "Cancel". */
  readonly dismissal?: string;
  readonly isDangerous?: boolean;
  /** Makes the change. The dialog stays open with the message if it fails. */
  readonly run: () => Promise<unknown>;
}

/** Asks before a change, and shows why it failed. */
export const confirmChange = (confirmation: Confirmation): void => openDialog(<Confirm {...confirmation} />);

function Confirm({ title, children, ...row }: Confirmation) {
  return (
    <Dialog title={title}>
      {children}
      <ActionRow {...row} />
    </Dialog>
  );
}

/** The buttons at the end of a dialog. The focus begins on "Cancel" if the change is dangerous. */
export function ActionRow({
  action,
  dismissal = "Cancel",
  isDangerous = false,
  isReady = true,
  run,
}: Pick<Confirmation, "action" | "dismissal" | "isDangerous" | "run"> & {
  /** Whether the action can be chosen now. */
  readonly isReady?: boolean;
}) {
  const closeDialog = useCloseDialog();
  const error = useSignal<string | undefined>(undefined);
  const isBusy = useSignal(false);
  const act = async (): Promise<void> => {
    isBusy.value = true;
    error.value = undefined;
    try {
      await run();
      closeDialog();
    } catch (thrown) {
      error.value = messageOf(thrown);
    } finally {
      isBusy.value = false;
    }
  };
  return (
    <>
      {error.value !== undefined && (
        <p class="note bad" role="alert">
          {error.value}
        </p>
      )}
      <footer class="actions">
        <button type="button" onClick={closeDialog}>
          {dismissal}
        </button>
        <button type="button" class={isDangerous ? "danger" : "primary"} disabled={!isReady || isBusy.value} onClick={() => void act()}>
          {action}
        </button>
      </footer>
    </>
  );
}
