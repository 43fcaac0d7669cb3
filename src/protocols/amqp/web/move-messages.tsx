/** The dialog that moves messages to another queue, in steps. */
import { useSignal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { onQueue } from "../../../base/access/scoped-rule-names.ts";
import type { AmqpMoved, AmqpObjects } from "../../../client/index.ts";
import { formatCount, plural } from "../../../console/web/model/format.ts";
import { ActionRow } from "../../../console/web/parts/confirm.tsx";
import { Dialog, openDialog } from "../../../console/web/parts/dialog.tsx";
import { Field, useForm } from "../../../console/web/parts/field.tsx";
import { Text } from "../../../console/web/parts/text.tsx";
import { toast } from "../../../console/web/parts/toast.tsx";
import { messageOf, post } from "../../../console/web/shell/requests.ts";
import { lacks, reasonOf } from "../../../console/web/shell/rights.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import { onExchange } from "../model/amqp-permissions.ts";
import { NamePicker } from "./name-picker.tsx";

interface MoveProps {
  readonly queue: AmqpObjects["queue"];
  readonly onChange: () => void;
}

export const moveMessages = (props: MoveProps): void => openDialog(<MoveMessages {...props} />);

function MoveMessages({ queue: { vhost, name, ready }, onChange }: MoveProps) {
  // A fixed number ends the move even if publishers or dead letters refill the queue.
  const [{ to, count }, bind] = useForm(() => ({ to: "", count: String(ready ?? "") }));
  const progress = useSignal<{ readonly moved: number; readonly total: number } | undefined>(undefined);
  const isOpen = useRef(true);
  useEffect(
    () => () => {
      isOpen.current = false;
    },
    [],
  );
  const missing = [onQueue("write", { vhost, name: to }), onExchange("write", { vhost, name: "" })].find(lacks);
  const problem = to === name ? "Choose another queue." : to !== "" && missing ? reasonOf(missing) : undefined;
  const isCount = /^[1-9]\d{0,14}$/.test(count);
  const run = async (): Promise<void> => {
    const total = Number(count);
    let moved = 0;
    try {
      for (let isDrained = false; moved < total && !isDrained && isOpen.current;) {
        progress.value = { moved, total };
        const atMost = Math.min(total - moved, amqpLimits.managementGetMessages);
        const step = await post<AmqpMoved>("/amqp/queue/move", { vhost, name, to, count: atMost });
        moved += step.moved;
        if (step.refusal !== undefined) throw new Error(step.refusal);
        isDrained = step.isDrained;
      }
    } catch (thrown) {
      // A further attempt moves only the rest.
      bind("count").onChange(String(total - moved));
      throw new Error(`The move stopped after ${plural(moved, "message")}: ${messageOf(thrown)}`);
    } finally {
      progress.value = undefined;
      onChange();
    }
    toast(`Moved ${plural(moved, "message")} from ${name} to ${to}`);
  };
  return (
    <Dialog title={`Move messages from ${name}`}>
      {progress.value === undefined ? (
        <>
          <NamePicker label="To queue" kind="queue" vhost={vhost} except={name} {...bind("to")} problem={problem} />
          <Field
            label="Messages"
            {...bind("count")}
            note="The first ready messages are moved, in their order."
            problem={isCount ? undefined : "Use a whole number of 1 or more."}
          />
          <p>
            The messages keep their properties, exchange and routing key. Each leaves this queue only after the other
            one has it, so a failure can duplicate messages, but not lose them. The move stops when the other queue is
            full, and that queue's TTL applies.
          </p>
        </>
      ) : (
        <div role="status">
          <progress aria-label="Moved messages" value={progress.value.moved} max={progress.value.total} />
          <p class="any-length">
            Moved {formatCount(progress.value.moved)} of {formatCount(progress.value.total)} to <Text>{to}</Text>.
            Closing this dialog stops the move.
          </p>
        </div>
      )}
      <ActionRow
        action="Move"
        dismissal={progress.value === undefined ? "Cancel" : "Stop"}
        isReady={to !== "" && problem === undefined && isCount}
        run={run}
      />
    </Dialog>
  );
}
