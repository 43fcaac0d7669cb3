import { type Signal, useSignal } from "@preact/signals";
import type { TopicDescription } from "../../../client/index.ts";
import { formatBytes } from "../model/format.ts";
import { retention } from "../model/retention.ts";
import { ActionRow } from "../parts/confirm.tsx";
import { Dialog, openDialog } from "../parts/dialog.tsx";
import { toast } from "../parts/toast.tsx";
import { pathOf, post } from "../shell/requests.ts";

const DAY_MS = 86_400_000;
const GB = 1e9;

export const changeRetention = (topic: TopicDescription): void => openDialog(<ChangeRetention topic={topic} />);

const toField = (value = 0, unit: number): string => (value > 0 ? String(Number((value / unit).toFixed(3))) : "");

/**
 * Reads a limit, which is 0 if there is none. Undefined if the text is not a number above 0. A field shows `present`
 * rounded, so an unchanged text means `present`.
 */
function fromField(text: string, unit: number, present = 0): number | undefined {
  if (text === toField(present, unit)) return present;
  if (text === "") return 0;
  const value = /^\d*\.?\d*$/.test(text) ? Math.round(Number(text) * unit) : 0;
  return value > 0 && Number.isSafeInteger(value) ? value : undefined;
}

function ChangeRetention({ topic: { name, settings } }: { readonly topic: TopicDescription }) {
  const days = useSignal(toField(settings.retentionMs, DAY_MS));
  const size = useSignal(toField(settings.retentionBytes, GB));
  const retentionMs = fromField(days.value, DAY_MS, settings.retentionMs);
  const retentionBytes = fromField(size.value, GB, settings.retentionBytes);
  const isReady = retentionMs !== undefined && retentionBytes !== undefined;
  return (
    <Dialog title={`How long does ${name} keep its records?`}>
      <Limit label="Days" text={days} />
      <Limit label="GB in each partition" text={size} />
      {!isReady && (
        <p class="note" role="status">
          Write a number above 0, with a point for a fraction, such as 0.5. An empty field means no limit.
        </p>
      )}
      {isReady && (
        <p role="status">
          Records will be kept {retention({ ...settings, retentionMs, retentionBytes })} Older ones are deleted on all
          brokers, even if consumers have not processed them. This cannot be undone.{" "}
          {settings.tiered !== undefined &&
            "The limits count both tiers, and delete the history in the object store too. "}
          {settings.segmentBytes !== undefined &&
            `Each partition frees up to ${formatBytes(settings.segmentBytes)} at once, so some stay longer.`}
        </p>
      )}
      <ActionRow
        action="Change the retention"
        isDangerous
        isReady={isReady}
        run={async () => {
          await post(`${pathOf("topics", name)}/update`, { settings: { retentionMs, retentionBytes } });
          toast(`The retention of ${name} was changed`);
        }}
      />
    </Dialog>
  );
}

const Limit = ({ label, text }: { readonly label: string; readonly text: Signal<string> }) => (
  <label>
    {label}
    <input
      type="text"
      inputMode="decimal"
      placeholder="no limit"
      value={text.value}
      onInput={({ currentTarget }) => {
        text.value = currentTarget.value.trim();
      }}
    />
  </label>
);
