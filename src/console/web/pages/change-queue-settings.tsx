import { shownName } from "../../../base/topics/display-name.ts";
import type { QueueSummary } from "../../../client/index.ts";
import { queueChangeOf, queueFormOf, SETTING_GROUPS } from "../model/queue-form.ts";
import { ActionRow } from "../parts/confirm.tsx";
import { Dialog, openDialog } from "../parts/dialog.tsx";
import { Field, FieldGroup, useForm } from "../parts/field.tsx";
import { toast } from "../parts/toast.tsx";
import { changeQueue } from "./queue-changes.tsx";

export const changeQueueSettings = (queue: QueueSummary, onChange: () => void): void =>
  openDialog(<ChangeQueueSettings queue={queue} onChange={onChange} />);

function ChangeQueueSettings({ queue, onChange }: { readonly queue: QueueSummary; readonly onChange: () => void }) {
  const [form, bind] = useForm(() => queueFormOf(queue));
  const { change, problems } = queueChangeOf(queue, form);
  return (
    <Dialog title={`Change the settings of ${shownName(queue)}`} wide>
      <p>
        Changes apply to all workers at once. A worker whose code names a setting sets it again when it starts, or fails
        if it names another filter.
      </p>
      {SETTING_GROUPS.map(({ title, note, settings }) => (
        <FieldGroup key={title} title={title} note={note}>
          {settings
            .filter(({ path }) => path !== "afterDeadLetter" || queue.order === "key")
            .map(({ path, label, options, placeholder }) => (
              <Field
                key={path}
                label={label}
                options={options}
                placeholder={placeholder}
                problem={problems.get(path)}
                {...bind(path)}
              />
            ))}
        </FieldGroup>
      ))}
      <ActionRow
        action="Change the settings"
        isReady={problems.size === 0 && Object.keys(change).length > 0}
        run={async () => {
          await changeQueue(queue, "update", change);
          toast(`The settings of ${shownName(queue)} were changed`);
          onChange();
        }}
      />
    </Dialog>
  );
}
