import { useSignal } from "@preact/signals";
import { useRef } from "preact/hooks";
import type { GroupDescription, StalledPartition } from "../../../client/index.ts";
import type { ResetAnswer, ResetRequest } from "../../api/messages.ts";
import { formatCount, plural, UNKNOWN } from "../model/format.ts";
import { ActionRow } from "../parts/confirm.tsx";
import { Dialog, openDialog } from "../parts/dialog.tsx";
import { Table } from "../parts/table.tsx";
import { toast } from "../parts/toast.tsx";
import { messageOf, post } from "../shell/requests.ts";
import { lacks, onTopic } from "../shell/rights.ts";
import { MemberName } from "./group-members.tsx";
import { groupPath } from "./group-name.tsx";

type Target = "earliest" | "latest" | "time" | "offset" | "skip";

interface Choice {
  readonly value: Target;
  readonly text: string;
}

const CHOICES: readonly Choice[] = [
  { value: "earliest", text: "The beginning: process everything again" },
  { value: "latest", text: "The end: skip everything that is not processed yet" },
  { value: "time", text: "A time" },
  { value: "offset", text: "An offset, the same in every partition" },
];

const skipOf = ({ topic, partition, offset }: StalledPartition): Choice => ({
  value: "skip",
  text: `Skip only the record on which the group is stuck: offset ${offset} of partition ${partition} in ${topic}`,
});

const SHOWN = 50;

/** @param stalled the record on which the group is stuck */
export const resetGroup = (group: GroupDescription, stalled: StalledPartition | undefined): void =>
  openDialog(group.members > 0 ? <StillRunning group={group} /> : <ResetGroup group={group} stalled={stalled} />);

/** Says which consumers to stop. The cluster refuses to move the offsets under them. */
const StillRunning = ({ group: { name, members, memberList } }: { readonly group: GroupDescription }) => (
  <Dialog title={`Stop the consumers of ${name} first`}>
    <p>
      Offsets can only be reset while no consumer of the group is running.{" "}
      {members === 1 ? "One is" : `${formatCount(members)} are`} running:
    </p>
    <ul class="scrolled">
      {memberList.slice(0, SHOWN).map((member) => (
        <li key={member.memberId}>
          <MemberName member={member} />
        </li>
      ))}
    </ul>
    <form method="dialog" class="actions">
      <button type="submit">Close</button>
    </form>
  </Dialog>
);

function positionOf(target: Target | undefined, at: string): ResetRequest["to"] | undefined {
  if (target === "earliest" || target === "latest") return target;
  if (target === "time") return Number.isNaN(Date.parse(at)) ? undefined : { timestampMs: Date.parse(at) };
  return target === "offset" && /^\d+$/.test(at) ? { offset: Number(at) } : undefined;
}

/** Moves the offsets of a group. Nothing is selected at first, and a preview must be seen before the change. */
function ResetGroup({
  group: { name, kafka, partitions },
  stalled,
}: {
  readonly group: GroupDescription;
  readonly stalled: StalledPartition | undefined;
}) {
  const all = [...new Set(partitions.map(({ topic }) => topic))].filter((topic) => !lacks(onTopic("read", topic)));
  const topics = useSignal<readonly string[]>(all.length === 1 ? all : []);
  const target = useSignal<Target | undefined>(undefined);
  const at = useSignal("");
  const preview = useSignal<ResetAnswer | undefined>(undefined);
  const error = useSignal<string | undefined>(undefined);
  const changes = useRef(0);
  const path = groupPath({ group: name, kafka: kafka !== undefined }, "reset");
  const to = positionOf(target.value, at.value);
  const isSkip = target.value === "skip" && stalled !== undefined;
  const reset = isSkip
    ? { topics: [stalled.topic], partition: stalled.partition, to: { offset: stalled.offset + 1 } }
    : { topics: topics.value, to };
  const isComplete = reset.to !== undefined && reset.topics.length > 0;
  const request = (isPreview: boolean): Promise<ResetAnswer> =>
    post<ResetAnswer>(path, { ...reset, preview: isPreview });
  /** A changed form needs a new preview. */
  const change = (apply: () => void): void => {
    apply();
    changes.current += 1;
    preview.value = undefined;
    error.value = undefined;
  };
  const choose = (text: string): void =>
    change(() => {
      at.value = text;
    });
  const show = async (): Promise<void> => {
    const asked = changes.current;
    try {
      error.value = undefined;
      const answer = await request(true);
      if (changes.current === asked) preview.value = answer;
    } catch (thrown) {
      if (changes.current === asked) error.value = messageOf(thrown);
    }
  };
  return (
    <Dialog title={`Reset the offsets of ${name}`} wide>
      {all.length > 1 && !isSkip && (
        <fieldset class="options">
          <legend>In which topics?</legend>
          {all.map((topic) => (
            <label key={topic}>
              <input
                type="checkbox"
                checked={topics.value.includes(topic)}
                onChange={({ currentTarget }) =>
                  change(() => {
                    topics.value = currentTarget.checked
                      ? [...topics.value, topic]
                      : topics.value.filter((other) => other !== topic);
                  })
                }
              />
              {topic}
            </label>
          ))}
        </fieldset>
      )}
      <fieldset class="options">
        <legend>Where should the group continue{all.length === 1 && ` in ${all[0]}`}?</legend>
        {[...(stalled === undefined ? [] : [skipOf(stalled)]), ...CHOICES].map(({ value, text }) => (
          <label key={value}>
            <input
              type="radio"
              name="target"
              checked={target.value === value}
              onChange={() =>
                change(() => {
                  target.value = value;
                  at.value = "";
                })
              }
            />
            {text}
          </label>
        ))}
      </fieldset>
      {target.value === "time" && (
        <label>
          Time (of this computer)
          <input
            type="datetime-local"
            step="1"
            value={at.value}
            onInput={({ currentTarget }) => choose(currentTarget.value)}
          />
        </label>
      )}
      {target.value === "offset" && (
        <label>
          Offset
          <input
            type="text"
            inputMode="numeric"
            value={at.value}
            onInput={({ currentTarget }) => choose(currentTarget.value)}
          />
        </label>
      )}
      {error.value !== undefined && (
        <p class="note bad" role="alert">
          {error.value}
        </p>
      )}
      {preview.value === undefined ? (
        <button type="button" disabled={!isComplete} onClick={() => void show()}>
          Preview
        </button>
      ) : (
        <Preview answer={preview.value} />
      )}
      <ActionRow
        action="Reset the offsets"
        isDangerous
        isReady={preview.value !== undefined}
        run={async () => {
          const answer = await request(false);
          const failed = answer.partitions.find((partition) => partition.error !== undefined);
          if (failed !== undefined)
            throw new Error(`Partition ${failed.partition} of ${failed.topic} was not reset: ${failed.error}`);
          toast(`The offsets of ${name} were reset`);
        }}
      />
    </Dialog>
  );
}

function effect({ again, skipped }: ResetAnswer): string {
  const parts = [
    ...(again > 0 ? [`process ${plural(again, "record")} again`] : []),
    ...(skipped > 0 ? [`skip ${plural(skipped, "record")}`] : []),
  ];
  return parts.length === 0
    ? "The group will continue where it is: nothing changes."
    : `The group will ${parts.join(" and ")}.`;
}

const Preview = ({ answer }: { readonly answer: ResetAnswer }) => (
  <div role="status">
    <p>
      <strong>{effect(answer)}</strong>
    </p>
    <div class="scrolled">
      <Table
        label="Offsets before and after"
        rows={answer.partitions.slice(0, SHOWN)}
        keyOf={({ topic, partition }) => `${topic} ${partition}`}
        columns={[
          { title: "Partition", cell: ({ topic, partition }) => `${topic} / ${partition}` },
          { title: "Now", numeric: true, cell: ({ before }) => before ?? "start" },
          { title: "After", numeric: true, main: true, cell: ({ after, error }) => error ?? after ?? UNKNOWN },
        ]}
      />
    </div>
    {answer.partitions.length > SHOWN && (
      <p class="muted">and {formatCount(answer.partitions.length - SHOWN)} more partitions</p>
    )}
  </div>
);
