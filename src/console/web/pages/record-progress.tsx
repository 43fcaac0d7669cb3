import { formatCount, plural } from "../model/format.ts";
import { changeQuery } from "../shell/route.ts";
import { RECORDS_MAX, type RecordSearch, type SearchQuery } from "./record-search.ts";

/** What a search has scanned and found, with buttons to stop and to continue it. */
export function RecordProgress({ search }: { readonly search: RecordSearch }) {
  const { scanned, total, isRunning, resume } = search.state.value;
  return (
    <div class="progress-line">
      <span role="status">{progressText(search)}</span>
      {isRunning && total !== undefined && total > 0 && !search.isLive && (
        <progress value={scanned} max={total} aria-label="Scanned" />
      )}
      {isRunning && (
        <button type="button" onClick={() => search.stop()}>
          Stop
        </button>
      )}
      {!isRunning && (resume !== undefined || search.isLive) && (
        <button type="button" onClick={() => void search.run()}>
          Continue
        </button>
      )}
    </div>
  );
}

function progressText({ isLive, state }: RecordSearch) {
  const { records, scanned, total, isRunning, hasHeld } = state.value;
  const found = plural(records.length, "record");
  if (isLive) {
    return (
      <>
        <span class={isRunning ? "live" : "muted"}>{isRunning ? "Live" : "Stopped"}</span> ·{" "}
        {records.length >= RECORDS_MAX ? `the newest ${found}` : found}
        {hasHeld && " · close the record to see newer ones"}
      </>
    );
  }
  if (isRunning && total === undefined) return `Searching · ${found}`;
  const of = isRunning && total !== undefined && total > scanned ? ` of about ${formatCount(total)}` : "";
  return `Scanned ${formatCount(scanned)}${of} · ${found}`;
}

/** What a search has left out, with a button to include it. */
export function LeftOut({ search, query }: { readonly search: RecordSearch; readonly query: SearchQuery }) {
  const { isRunning, unavailable, error } = search.state.value;
  const isOnePartition = query.key !== undefined && query.partition === undefined && query.allPartitions === undefined;
  return (
    <>
      {unavailable.length > 0 && (
        <p class="note warning">
          Not searched, because {unavailable.length === 1 ? "it has" : "they have"} no leader: partition
          {unavailable.length === 1 ? "" : "s"} {listOf(unavailable)}
        </p>
      )}
      {isOnePartition && !isRunning && error === undefined && (
        <p class="muted">
          Only the partition to which this key belongs was searched.{" "}
          <button type="button" class="link" onClick={() => changeQuery({ allPartitions: "true" })}>
            Search all partitions
          </button>
        </p>
      )}
    </>
  );
}

const LISTED_MAX = 10;

const listOf = (partitions: readonly number[]): string =>
  `${partitions.slice(0, LISTED_MAX).join(", ")}${partitions.length > LISTED_MAX ? ` and ${formatCount(partitions.length - LISTED_MAX)} more` : ""}`;
