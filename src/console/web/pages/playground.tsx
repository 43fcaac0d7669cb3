import { signal, useSignal } from "@preact/signals";
import { useEffect, useMemo } from "preact/hooks";
import type { Timer } from "../../../base/ports.ts";
import type { Acknowledgement, PlaygroundAnswer } from "../../api/messages.ts";
import type { PlaygroundAction, PlaygroundBroker } from "../../playground.ts";
import { browserClock } from "../browser-clock.ts";
import {
  type AcknowledgementLog,
  append,
  beginChapter,
  beginLog,
  beginSending,
  type Chapter,
  pauseMs,
  waits,
} from "../model/acknowledgement-log.ts";
import { formatClock, formatCount, formatDuration, plural } from "../model/format.ts";
import { Chart } from "../parts/chart.tsx";
import { ActionRow } from "../parts/confirm.tsx";
import { Dialog, openDialog } from "../parts/dialog.tsx";
import { Condition } from "../parts/mark.tsx";
import { Page } from "../parts/page.tsx";
import { Loaded } from "../parts/state.tsx";
import { toast } from "../parts/toast.tsx";
import { type Polled, usePolled } from "../shell/polled.ts";
import { zone } from "../shell/preferences.ts";
import { messageOf, pathOf, post, postLines } from "../shell/requests.ts";
import { offersChanges } from "../shell/rights.ts";

const POLL_MS = 1_000;
const SHOW_MS = 200;
const RETRY_MS = 1_000;

const VERBS: Readonly<
  Record<PlaygroundAction, { readonly name: string; readonly done: string; readonly effect: string }>
> = {
  kill: {
    name: "Kill",
    done: "was killed",
    effect: "Its process ends at once, as in a crash (SIGKILL). Other brokers take over its partitions.",
  },
  pause: {
    name: "Pause",
    done: "was paused",
    effect:
      "Its process stops without a word (SIGSTOP), as if the machine hung. Other brokers take over its partitions.",
  },
  resume: { name: "Resume", done: "goes on", effect: "Its process goes on, and it catches up." },
  start: {
    name: "Start",
    done: "was started",
    effect: "It catches up from the others, and takes back its partitions.",
  },
};

const log = signal<AcknowledgementLog>(beginLog(browserClock.wallMs()));
/** The time up to which the page shows the log. */
const now = signal(browserClock.wallMs());
/** Whether the person has asked for changes without questions, until the page is loaded again. */
const isSure = signal(false);

/** Kills, pauses and starts the brokers of `quire dev`, and shows how long acknowledgements pause. */
export function Playground() {
  const polled = usePolled<PlaygroundAnswer>("/playground", POLL_MS);
  useAcknowledgements();
  return (
    <Page title="Playground">
      <p class="lead">
        This page sends records all the time and measures each acknowledgement. Kill a broker and see how long they
        pause, and that no record is lost.
      </p>
      <Loaded polled={polled} rows={3}>
        {({ brokers, actions }) => (
          <ul class="playground">
            {brokers.map((broker) => (
              <Broker key={broker.nodeId} broker={broker} actions={actions[broker.state]} polled={polled} />
            ))}
          </ul>
        )}
      </Loaded>
      <Acknowledgements />
      <Story brokers={polled.answer?.brokers ?? []} />
    </Page>
  );
}

function useAcknowledgements(): void {
  useEffect(() => {
    const abort = new AbortController();
    let waiting: Acknowledgement[] = [];
    let retry: Timer | undefined;
    const flush = browserClock.every(SHOW_MS, () => {
      const nowMs = browserClock.wallMs();
      log.value = append(log.value, waiting, nowMs);
      now.value = nowMs;
      waiting = [];
    });
    const read = async (): Promise<void> => {
      log.value = beginSending(log.value, browserClock.wallMs());
      await postLines<Acknowledgement>("/playground/acknowledgements", abort.signal, (line) =>
        waiting.push(line),
      ).catch(() => {});
      if (!abort.signal.aborted) retry = browserClock.after(RETRY_MS, () => void read());
    };
    void read();
    return () => {
      abort.abort();
      flush.cancel();
      retry?.cancel();
    };
  }, []);
}

function Acknowledgements() {
  const data = useMemo(() => {
    const { times, values } = waits(log.value, now.value);
    return { times, lines: [{ name: "Longest wait", values }] };
  }, [log.value, now.value]);
  return (
    <section>
      <header class="section-head">
        <h2>Time until records are acknowledged</h2>
      </header>
      <Chart
        title="Time until records are acknowledged, in the last minute"
        {...data}
        format={formatDuration}
        height={220}
        least={20}
        hasPeak
      />
    </section>
  );
}

const STATES = { running: "good", paused: "warning", stopped: "bad" } as const;

function Broker({
  broker: { nodeId, address, state },
  actions,
  polled,
}: {
  readonly broker: PlaygroundBroker;
  readonly actions: readonly PlaygroundAction[];
  readonly polled: Polled<PlaygroundAnswer>;
}) {
  const isBusy = useSignal(false);
  const change = async (action: PlaygroundAction): Promise<void> => {
    isBusy.value = true;
    log.value = beginChapter(log.value, browserClock.wallMs(), `Broker ${nodeId} ${VERBS[action].done}.`);
    try {
      await post(pathOf("playground", "brokers", nodeId), { action });
    } finally {
      isBusy.value = false;
      polled.retry();
    }
  };
  const ask = (action: PlaygroundAction): void => {
    if (isSure.value) change(action).catch((error) => toast(messageOf(error)));
    else openDialog(<Sure nodeId={nodeId} action={action} run={() => change(action)} />);
  };
  return (
    <li class={state}>
      <strong>Broker {nodeId}</strong>
      <Condition severity={STATES[state]}>{state}</Condition>
      <small class="muted">{address}</small>
      <div class="actions">
        {(offersChanges() ? actions : []).map((action) => (
          <button key={action} type="button" disabled={isBusy.value} onClick={() => ask(action)}>
            {VERBS[action].name}
          </button>
        ))}
      </div>
    </li>
  );
}

const Sure = ({
  nodeId,
  action,
  run,
}: {
  readonly nodeId: number;
  readonly action: PlaygroundAction;
  readonly run: () => Promise<void>;
}) => (
  <Dialog title={`${VERBS[action].name} broker ${nodeId}?`}>
    <p>{VERBS[action].effect}</p>
    <label class="check">
      <input
        type="checkbox"
        onChange={({ currentTarget }) => {
          isSure.value = currentTarget.checked;
        }}
      />
      Don’t ask again on this page
    </label>
    <ActionRow action={`${VERBS[action].name} broker ${nodeId}`} run={run} />
  </Dialog>
);

/** Above it, people notice a pause. */
const PAUSE_MS = 100;

function sentence({ records, failed, longestMs, isPaused }: Chapter): string {
  if (isPaused) return `Acknowledgements paused for ${formatDuration(longestMs)}, until the next change.`;
  if (records === 0) return "No record was acknowledged.";
  const fate = failed === 0 ? "none failed" : `${formatCount(failed)} failed`;
  const pause =
    longestMs >= PAUSE_MS
      ? `Acknowledgements paused for ${formatDuration(longestMs)}, then went on`
      : `No pause: the slowest acknowledgement took ${formatDuration(longestMs)}`;
  return `${pause}. Of ${plural(records, "record")}, ${fate}.`;
}

/** Says what happened after each change, and what happens now. */
function Story({ brokers }: { readonly brokers: readonly PlaygroundBroker[] }) {
  const pausedMs = pauseMs(log.value, now.value);
  const running = brokers.filter(({ state }) => state === "running").length;
  const needed = Math.floor(brokers.length / 2) + 1;
  return (
    <section>
      <header class="section-head">
        <h2>What happened</h2>
      </header>
      <ol class="story">
        {log.value.chapters.map((chapter, index) => (
          <li key={chapter.startMs}>
            <time>{formatClock(chapter.startMs, zone.value)}</time>
            <div>
              <strong>{chapter.title}</strong>{" "}
              {index > 0 || pausedMs === undefined ? (
                sentence(chapter)
              ) : (
                <Condition severity="warning">Acknowledgements have paused for {formatDuration(pausedMs)}.</Condition>
              )}
              {index === 0 &&
                running < needed &&
                ` Records wait until ${needed} of ${brokers.length} brokers run, ` +
                  "because a majority must store each of them."}
            </div>
          </li>
        ))}
      </ol>
    </section>
  );
}
