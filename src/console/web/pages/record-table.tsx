import { useMemo } from "preact/hooks";
import type { FoundRecord } from "../../api/messages.ts";
import { formatBytes, formatDay, formatInstant } from "../model/format.ts";
import { measuredMs } from "../shell/cluster.ts";
import { zone } from "../shell/preferences.ts";
import { changeQuery, route } from "../shell/route.ts";
import { OpenedRecord } from "./opened-record.tsx";
import { Preview } from "./preview.tsx";

export const identityOf = ({ partition, offset }: Pick<FoundRecord, "partition" | "offset">): string =>
  `${partition}:${offset}`;

interface RecordTableProps {
  readonly topic: string;
  readonly records: readonly FoundRecord[];
  /** The text that was searched. */
  readonly text: string | undefined;
  /** Whether no more records are on their way. */
  readonly isComplete: boolean;
}

/** Records as rows. A click opens one below its row. */
export function RecordTable({ topic, records, text, isComplete }: RecordTableProps) {
  const open = route.value.query.get("open");
  const today = formatDay(measuredMs(), zone.value);
  const isListed = open === null || records.some((record) => identityOf(record) === open);
  return (
    <>
      {!isListed && isComplete && <Unlisted topic={topic} identity={open} />}
      {records.length > 0 && (
        <table class="records" aria-label="Records">
          <Head />
          {records.map((record) => (
            <Row
              key={identityOf(record)}
              topic={topic}
              record={record}
              text={text}
              today={today}
              isOpen={identityOf(record) === open}
            />
          ))}
        </table>
      )}
    </>
  );
}

/** The record of a link, if the list lacks it: newer ones have taken its place, or it was deleted. */
function Unlisted({ topic, identity }: { readonly topic: string; readonly identity: string }) {
  const [, partition, offset] = /^(\d+):(\d+)$/.exec(identity) ?? [];
  if (partition === undefined) return null;
  return (
    <section class="unlisted" aria-label="The opened record">
      <OpenedRecord key={identity} topic={topic} partition={Number(partition)} offset={Number(offset)} />
    </section>
  );
}

const Head = () => (
  <thead>
    <tr>
      <th scope="col">Time</th>
      <th scope="col" class="numeric">
        Partition
      </th>
      <th scope="col" class="numeric">
        Offset
      </th>
      <th scope="col">Key</th>
      <th scope="col">Value</th>
      <th scope="col" class="numeric">
        Size
      </th>
    </tr>
  </thead>
);

interface RowProps extends Pick<RecordTableProps, "topic" | "text"> {
  readonly record: FoundRecord;
  readonly today: string;
  readonly isOpen: boolean;
}

function Row({ topic, record, text, today, isOpen }: RowProps) {
  const { partition, offset, timestampMs, key, value } = record;
  const inZone = zone.value;
  // A live list changes ten times per second, and nearly all of its rows stay the same.
  return useMemo(() => {
    const day = formatDay(timestampMs, inZone);
    const toggle = (): void => changeQuery({ open: isOpen ? undefined : identityOf(record) });
    return (
      <tbody class={isOpen ? "open" : ""}>
        <tr
          onClick={({ target }) => {
            if (target instanceof Element && target.closest("button") === null && getSelection()?.isCollapsed !== false)
              toggle();
          }}
        >
          <th scope="row" class="time">
            <button type="button" class="plain" data-row="" aria-expanded={isOpen} onClick={toggle}>
              {day !== today && <span class="day">{day} </span>}
              {formatInstant(timestampMs, inZone)}
            </button>
          </th>
          <td class="numeric partition">{partition}</td>
          <td class="numeric offset">{offset}</td>
          <td class="key">
            <Preview data={key} text={text} />
          </td>
          <td class="value">
            <Preview data={value} text={text} />
          </td>
          <td class="numeric size">{formatBytes(value.bytes)}</td>
        </tr>
        {isOpen && (
          <tr class="opened">
            <td colSpan={6}>
              <OpenedRecord topic={topic} partition={partition} offset={offset} />
            </td>
          </tr>
        )}
      </tbody>
    );
  }, [topic, record, text, today, isOpen, inZone]);
}
