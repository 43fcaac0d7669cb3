/** How the page shows that an answer is missing, late, old or has failed. */

import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { browserClock } from "../browser-clock.ts";
import { formatDuration } from "../model/format.ts";
import { cluster } from "../shell/cluster.ts";
import type { Polled } from "../shell/polled.ts";
import { isDenied, messageOf } from "../shell/requests.ts";
import { AdvisedUpgrade } from "./confirm.tsx";

const LATE_MS = 5_000;
const STALE_MS = 30_000;

const now = signal(browserClock.wallMs());
browserClock.every(1_000, () => {
  if (!document.hidden) now.value = browserClock.wallMs();
});

const servingBroker = (): string => {
  const nodeId = cluster.value.answer?.servedBy;
  return nodeId === undefined ? "The server of this page" : `Broker ${nodeId}`;
};

/** A line about a request that failed or takes long. Nothing otherwise. */
export function Failure({ polled }: { readonly polled: Polled<unknown> }) {
  if (isDenied(polled.error)) return <p class="note">{messageOf(polled.error)}</p>;
  if (polled.error !== undefined) {
    return (
      <p class="note bad" role="status">
        <span>{messageOf(polled.error)}</span>
        <AdvisedUpgrade message={messageOf(polled.error)} />
        {polled.answer !== undefined && <Age polled={polled} />}
        <button type="button" onClick={polled.retry}>
          Retry
        </button>
      </p>
    );
  }
  return polled.askedMs === undefined ? null : <Late askedMs={polled.askedMs} />;
}

function Late({ askedMs }: { readonly askedMs: number }) {
  const lateMs = now.value - askedMs;
  if (lateMs < LATE_MS) return null;
  return (
    <p class="note warning">
      {servingBroker()} has not answered for {formatDuration(lateMs)}.
    </p>
  );
}

const Age = ({ polled }: { readonly polled: Polled<unknown> }) => (
  <span class="muted">Values are {formatDuration(now.value - polled.receivedMs)} old.</span>
);

/** Shows an answer, or grey rows in its place until it has arrived. Values older than 30 seconds are muted. */
export function Loaded<Answer>({
  polled,
  rows = 5,
  children,
}: {
  readonly polled: Polled<Answer>;
  /** The number of grey rows. */
  readonly rows?: number;
  readonly children: (answer: Answer) => ComponentChildren;
}) {
  return (
    <>
      <Failure polled={polled} />
      {polled.answer !== undefined && <Fresh polled={polled}>{children(polled.answer)}</Fresh>}
      {polled.answer === undefined && polled.error === undefined && <Skeleton rows={rows} />}
    </>
  );
}

function Fresh({ polled, children }: { readonly polled: Polled<unknown>; readonly children: ComponentChildren }) {
  return <div class={now.value - polled.receivedMs > STALE_MS ? "stale" : "fresh"}>{children}</div>;
}

export const Skeleton = ({ rows }: { readonly rows: number }) => (
  <div class="skeleton" role="status" aria-label="Loading">
    {Array.from({ length: rows }, (_, index) => (
      // The rows are alike.
      <div key={index} />
    ))}
  </div>
);
