import { useSignal } from "@preact/signals";
import { useEffect, useLayoutEffect, useMemo } from "preact/hooks";
import { plural } from "../model/format.ts";
import { useShownTopic } from "../parts/names.tsx";
import { Page } from "../parts/page.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { Skeleton } from "../parts/state.tsx";
import { onTopic } from "../shell/rights.ts";
import { links, route } from "../shell/route.ts";
import { RecordForm } from "./record-form.tsx";
import { LeftOut, RecordProgress } from "./record-progress.tsx";
import { RecordSearch, type SearchQuery, type SearchState } from "./record-search.ts";
import { identityOf, RecordTable } from "./record-table.tsx";
import { sendRecord, sentCount } from "./send-record.tsx";

/** Longer lists repeat the progress at their end, where a person continues the search. */
const SHORT_LIST = 10;

/** Finds and follows the records of a topic. The address of the page is the search, so that it can be shared. */
export function Records({ topic }: { readonly topic: string }) {
  const { query } = route.value;
  const read = (name: string): string | undefined => query.get(name) ?? undefined;
  const wanted: SearchQuery = {
    partition: read("partition"),
    from: read("from"),
    key: read("key"),
    allPartitions: read("allPartitions"),
    text: read("text"),
  };
  const identity = JSON.stringify([topic, wanted]);
  /** Counts the clicks on "Find", each of which searches anew. */
  const searches = useSignal(0);
  // The newest records include one that was just sent. Other searches can take long, and keep their results.
  const sent = wanted.from === undefined && wanted.key === undefined && wanted.text === undefined ? sentCount.value : 0;
  // `identity` has all of `topic` and `wanted`.
  const search = useMemo(() => new RecordSearch(topic, wanted), [identity, searches.value, sent]);
  useEffect(() => {
    void search.run();
    return () => search.stop();
  }, [search]);
  const state = search.state.value;
  const { records, isRunning, error } = state;
  // New records of a live list would push the opened one off the screen.
  const isHolding = search.isLive && records.some((record) => identityOf(record) === read("open"));
  useLayoutEffect(() => (isHolding ? search.hold() : undefined), [search, isHolding]);
  return (
    <Page
      title="Records"
      above={{ href: links.topic(topic), text: useShownTopic(topic) }}
      actions={
        <ActionButton needs={onTopic("write", topic)} onClick={() => sendRecord(topic)}>
          Send a record
        </ActionButton>
      }
    >
      <RecordForm key={identity} topic={topic} query={wanted} onFind={() => searches.value++} />
      <RecordProgress search={search} />
      {error !== undefined && (
        <p class="note bad" role="alert">
          {error}
        </p>
      )}
      <RecordTable topic={topic} records={records} text={wanted.text} isComplete={!isRunning} />
      {records.length === 0 && isRunning && !search.isLive && <Skeleton rows={10} />}
      {records.length === 0 && !isRunning && error === undefined && (
        <Nothing topic={topic} state={state} query={wanted} />
      )}
      <LeftOut search={search} query={wanted} />
      {records.length > SHORT_LIST && !search.isLive && <RecordProgress search={search} />}
    </Page>
  );
}

function Nothing({
  topic,
  state: { scanned, resume },
  query,
}: {
  readonly topic: string;
  readonly state: SearchState;
  readonly query: SearchQuery;
}) {
  if (query.key !== undefined || query.text !== undefined) {
    return (
      <p class="empty">
        No match in {plural(scanned, "scanned record")}.{resume !== undefined && " “Continue” searches further."}
      </p>
    );
  }
  if (resume !== undefined) return <p class="empty">No records were found so far. “Continue” searches further.</p>;
  if (query.from === "live") return <p class="empty">No new records yet.</p>;
  if (query.from !== undefined || query.partition !== undefined) return <p class="empty">There are no records here.</p>;
  return (
    <div class="empty">
      <p>No records yet. Send the first one:</p>
      <pre>echo hello | quire produce {topic}</pre>
      <ActionButton needs={onTopic("write", topic)} onClick={() => sendRecord(topic)}>
        Send the first record
      </ActionButton>
    </div>
  );
}
