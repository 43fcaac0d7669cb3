import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useContext } from "preact/hooks";
import type { Problem } from "../../../client/index.ts";
import type { ProblemsAnswer } from "../../api/messages.ts";
import { formatCount, formatDuration, formatTime } from "../model/format.ts";
import { EXAMPLES_MAX, type ProblemEntry, problemEntries } from "../model/problem-entries.ts";
import { Mark } from "../parts/mark.tsx";
import { usePageOf } from "../parts/names.tsx";
import { cluster, measuredMs } from "../shell/cluster.ts";
import { usePolled } from "../shell/polled.ts";
import { zone } from "../shell/preferences.ts";
import { Protocols } from "../shell/protocol-pages.ts";
import { withQuery } from "../shell/requests.ts";
import { links } from "../shell/route.ts";
import { Remedies } from "./remedies.tsx";

const POLL_MS = 5_000;

type Selection = Partial<Record<"kind" | "topic" | "group", string>>;

/**
 * Returns the problems of the cluster, which its answer limits to 100. While there are more, it also requests the
 * selected ones, so that the page of a queue shows its problem although thousands of other queues have it too.
 */
export function useProblems(selection: Selection | undefined): readonly Problem[] {
  const { problems = [], problemCount = 0 } = cluster.value.answer ?? {};
  const isNeeded = selection !== undefined && problemCount > problems.length;
  const { answer } = usePolled<ProblemsAnswer>(isNeeded ? withQuery("/problems", selection) : undefined, POLL_MS);
  if (!isNeeded || answer === undefined) return problems;
  const isSelected = (problem: Problem): boolean =>
    Object.entries(selection).every(([field, value]) => problem[field as keyof Selection] === value);
  return [...answer.problems.filter(isSelected), ...problems.filter((problem) => !isSelected(problem))];
}

function linkOf({ kind, group, kafka, topic, display, nodeId }: Problem, pageOf: ReturnType<typeof usePageOf>): string {
  if (kind === "TRANSACTION_BLOCKS_READERS") return "/transactions";
  if (kind.startsWith("QUEUE_") && topic !== undefined && group !== undefined) return pageOf({ topic, group, display });
  if (group !== undefined) return links.group({ group, kafka });
  if (topic !== undefined) return pageOf({ topic, display });
  return nodeId === undefined ? "/brokers" : links.broker(nodeId);
}

/** The lists that begin with the subjects of a kind of problem. */
const LISTS: Readonly<Record<string, string>> = {
  QUEUE_DEAD_LETTERS: "/queues?order=dead",
  QUEUE_KEYS_HELD: "/queues?order=dead",
};
const listOf = ({ kind, group, topic }: Problem): string | undefined => {
  if (kind.startsWith("QUEUE_")) return LISTS[kind] ?? "/queues?order=oldestWaiting";
  return group !== undefined ? "/groups?order=lagTime" : topic && "/topics";
};

interface ProblemsProps {
  readonly problems: readonly Problem[];
  /** Given if `problems` are those of the whole cluster. */
  readonly shortenedProblemKinds?: Readonly<Record<string, number>> | undefined;
  /** Whether a problem is a link to the page of its subject. Default: true. */
  readonly isLinked?: boolean;
}

/** What needs attention, most urgent first, with what to do. The problems of one kind are one entry. */
export const Problems = ({ isLinked = true, ...found }: ProblemsProps) => (
  <ul class="problems">
    {problemEntries(found).map((entry) =>
      entry.count === 1 ? (
        <Single key={entry.first.kind} problem={entry.first} isLinked={isLinked} />
      ) : (
        <Several key={entry.first.kind} entry={entry} isLinked={isLinked} />
      ),
    )}
  </ul>
);

function Single({ problem, isLinked }: { readonly problem: Problem; readonly isLinked: boolean }) {
  const pageOf = usePageOf();
  const [href = linkOf(problem, pageOf)] = useContext(Protocols).flatMap(
    (protocol) => protocol.problemLink?.(problem) ?? [],
  );
  const body = (
    <Body problem={problem} headline={problem.summary}>
      <Sentence text={problem.remedy} />
    </Body>
  );
  return (
    <li>
      {isLinked ? (
        <a href={href} data-row="">
          {body}
        </a>
      ) : (
        <div>{body}</div>
      )}
      <Remedies problem={problem} />
    </li>
  );
}

/** Several schedules or routes can have the same subject. */
const keyOf = ({ nodeId, topic, kafka, group, sinceMs }: Problem, at: number): string =>
  `${nodeId} ${topic} ${kafka} ${group ?? at} ${sinceMs}`;

function Several({ entry, isLinked }: { readonly entry: ProblemEntry; readonly isLinked: boolean }) {
  const { first, headline, count } = entry;
  const isOpen = useSignal(first.severity === "critical" && count <= EXAMPLES_MAX);
  const isShortened = count > entry.listed.length;
  const known = useProblems(isOpen.value && isShortened ? { kind: first.kind } : undefined);
  const listed = isShortened ? known.filter(({ kind }) => kind === first.kind) : entry.listed;
  const list = listOf(first);
  const toggle = (): void => {
    isOpen.value = !isOpen.value;
  };
  return (
    <li>
      <div>
        <Body problem={first} headline={headline}>
          {!isOpen.value && <Sentence text={`The oldest: ${first.summary}`} />}
        </Body>
      </div>
      <p class="actions remedies">
        <button type="button" aria-expanded={isOpen.value} onClick={toggle}>
          {isOpen.value ? "Hide the details" : "Show the details"}
        </button>
      </p>
      {isOpen.value && (
        <ul class="problems" aria-label={headline}>
          {listed.map((problem, at) => (
            <Single key={keyOf(problem, at)} problem={problem} isLinked={isLinked} />
          ))}
          {count > listed.length && (
            <li class="rest">
              These are the oldest {formatCount(listed.length)} of {formatCount(count)}.{" "}
              {list && <a href={list}>Open the whole list</a>}
            </li>
          )}
        </ul>
      )}
    </li>
  );
}

const LONG_ID = /\b([0-9a-f]{8})(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g;

/** A sentence of a problem: commands are between backquotes, and the beginning of a long id is enough to find it. */
export const Sentence = ({ text }: { readonly text: string }) => (
  <>
    {text
      .replace(LONG_ID, "$1")
      .split("`")
      .map((part, index) => (index % 2 === 1 ? <code key={part}>{part}</code> : part))}
  </>
);

function Body({
  problem: { severity, sinceMs },
  headline,
  children,
}: {
  readonly problem: Problem;
  readonly headline: string;
  readonly children: ComponentChildren;
}) {
  const now = measuredMs();
  return (
    <>
      <Mark severity={severity === "critical" ? "bad" : "warning"} />
      <span class="problem">
        <strong>
          <Sentence text={headline} />
        </strong>
        <span class="remedy">{children}</span>
      </span>
      <time dateTime={new Date(sinceMs).toISOString()}>
        since {formatTime(sinceMs, now, zone.value)} <span class="muted">({formatDuration(now - sinceMs)})</span>
      </time>
    </>
  );
}
