import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useRef } from "preact/hooks";
import { messageOf } from "../shell/requests.ts";
import { ALTER_CLUSTER } from "../shell/rights.ts";
import { navigate } from "../shell/route.ts";
import { change } from "./change.ts";
import { Dialog, openDialog, useCloseDialog } from "./dialog.tsx";
import { ActionButton } from "./permitted.tsx";
import { toast } from "./toast.tsx";

interface Confirmation<Answer> {
  /** The question, with the names that are involved. */
  readonly title: string;
  /** The effect. */
  readonly children: ComponentChildren;
  /** The verb on the button. */
  readonly action: string;
  /** The text of the button that changes nothing. Default: "Cancel". */
  readonly dismissal?: string;
  readonly isDangerous?: boolean;
  /**
   * Makes the change. The dialog stays open with the message if it fails. A toast shows the message if the dialog was
   * dismissed.
   */
  readonly run: () => Promise<Answer>;
  /** The address of the page that opens after the change, unless the dialog was dismissed. */
  readonly destination?: (answer: Answer) => string;
}

/** Asks before a change, and shows why it failed. */
export const confirmChange = <Answer,>(confirmation: Confirmation<Answer>): void =>
  openDialog(<Confirm {...confirmation} />);

function Confirm<Answer>({ title, children, ...row }: Confirmation<Answer>) {
  return (
    <Dialog title={title}>
      {children}
      <ActionRow {...row} />
    </Dialog>
  );
}

/** The buttons at the end of a dialog. The focus begins on "Cancel" if the change is dangerous. */
export function ActionRow<Answer>({
  action,
  dismissal = "Cancel",
  isDangerous = false,
  isReady = true,
  run,
  destination,
}: Omit<Confirmation<Answer>, "title" | "children"> & {
  /** Whether the action can be chosen now. */
  readonly isReady?: boolean;
}) {
  const closeDialog = useCloseDialog();
  const footer = useRef<HTMLElement>(null);
  // The element knows of a dismissal at once. Its event `close` arrives only with the next frame.
  const isOpen = (): boolean => footer.current?.closest("dialog")?.open === true;
  const error = useSignal<string | undefined>(undefined);
  const isBusy = useSignal(false);
  const act = async (): Promise<void> => {
    isBusy.value = true;
    error.value = undefined;
    try {
      const answer = await run();
      if (!isOpen()) return;
      // The dialog closes no later than the new page appears, because a modal dialog keeps the focus from the page's
      // title.
      closeDialog();
      if (destination !== undefined) navigate(destination(answer));
    } catch (thrown) {
      if (isOpen()) error.value = messageOf(thrown);
      else toast(`${action}: ${messageOf(thrown)}`);
    } finally {
      isBusy.value = false;
    }
  };
  return (
    <div class="dialog-end">
      {error.value !== undefined && (
        <p class="note bad" role="alert">
          {error.value}
          <AdvisedUpgrade message={error.value} />
        </p>
      )}
      <footer ref={footer} class="actions">
        <button type="button" onClick={closeDialog}>
          {dismissal}
        </button>
        <button
          type="button"
          class={isDangerous ? "danger" : "primary"}
          disabled={!isReady || isBusy.value}
          onClick={() => void act()}
        >
          {action}
        </button>
      </footer>
    </div>
  );
}

const upgrade = (): void =>
  confirmChange({
    title: "Upgrade the cluster?",
    children: (
      <p>
        The cluster gets the newest feature level of its brokers. Brokers of an older release cannot rejoin it
        afterwards. This cannot be undone.
      </p>
    ),
    action: "Raise the feature level",
    isDangerous: true,
    run: change("/cluster/upgrade", {}, "The cluster has the newest feature level of its brokers"),
  });

const UpgradeButton = () => (
  <ActionButton needs={ALTER_CLUSTER} onClick={upgrade}>
    Upgrade the cluster
  </ActionButton>
);

/** Follows the message of a failure, because any request can need a newer feature level. */
export const AdvisedUpgrade = ({ message }: { readonly message: string }) =>
  message.includes("quire cluster upgrade") ? <UpgradeButton /> : null;
