import { useContext } from "preact/hooks";
import type { Problem } from "../../../client/index.js";
import { formatDuration, formatTime } from "../model/format.js";
import { Mark } from "../parts/mark.js";
import { measuredMs } from "../shell/cluster.js";
import { zone } from "../shell/preferences.js";
import { Protocols } from "../shell/protocol-pages.js";
import { links } from "../shell/route.js";
import { Remedies } from "./remedies.js";

function linkOf({ kind, group, kafka, topic, nodeId }: Problem): string {
  if (kind === "TRANSACTION_BLOCKS_READERS") return "/transactions";
  if (kind.startsWith("QUEUE_") && topic !== undefined && group !== undefined) return links.queue(topic, group);
  if (group !== undefined) return links.group({ group, kafka });
  if (topic !== undefined) return links.topic(topic);
  return nodeId === undefined ? "/brokers" : links.broker(nodeId);
}

function LinkedProblem({ problem }: { readonly problem: Problem }) {
  const [href = linkOf(problem)] = useContext(Protocols).flatMap((protocol) => protocol.problemLink?.(problem) ?? []);
  return (
    <a href={href} data-row="">
      <Body problem={problem} />
    </a>
  );
}

/** What needs attention, most urgent first, with what to do. */
export const Problems = ({
  problems,
  isLinked = true,
}: {
  readonly problems: readonly Problem[];
  readonly isLinked?: boolean;
}) => (
  <ul class="problems">
    {problems.map((problem) => (
      <li
        key={
          `${problem.kind} ${problem.nodeId} ${problem.topic} ${problem.kafka} ${problem.group} ` +
          `${problem.kind === "MQTT_MESSAGES_LOST" && problem.remedy}`
        }
      >
        {isLinked ? (
          <LinkedProblem problem={problem} />
        ) : (
          <div>
            <Body problem={problem} />
          </div>
        )}
        <Remedies problem={problem} />
      </li>
    ))}
  </ul>
);

const LONG_ID = /\b([0-9a-f]{8})(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b/g;

/** A sentence of a problem: commands are between backquotes, and the beginning of a long id is enough to find it. */
const Sentence = ({ text }: { readonly text: string }) => (
  <>
    {text
      .replace(LONG_ID, "$1")
      .split("`")
      .map((part, index) => (index % 2 === 1 ? <code key={part}>{part}</code> : part))}
  </>
);

function Body({ problem: { severity, summary, remedy, sinceMs } }: { readonly problem: Problem }) {
  const now = measuredMs();
  return (
    <>
      <Mark severity={severity === "critical" ? "bad" : "warning"} />
      <span class="problem">
        <strong>
          <Sentence text={summary} />
        </strong>
        <span class="remedy">
          <Sentence text={remedy} />
        </span>
      </span>
      <time dateTime={new Date(sinceMs).toISOString()}>
        since {formatTime(sinceMs, now, zone.value)} <span class="muted">({formatDuration(now - sinceMs)})</span>
      </time>
    </>
  );
}
