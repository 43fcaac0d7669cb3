import { useSignal } from "@preact/signals";
import type { QuorumSettings } from "../../../base/topics/quorum-settings.ts";
import { type Flush, tolerance } from "../../../base/topics/tolerance.ts";
import type { PartitionStatistics, TopicDescription } from "../../../client/index.ts";
import { plural } from "../model/format.ts";
import { type BrokerFate, change, healthy, outcomeOf, type Survival } from "../model/survival.ts";
import { Mark } from "../parts/mark.tsx";

const NEXT: Readonly<Record<BrokerFate, BrokerFate>> = { up: "down", down: "lost", lost: "up" };
const FATES: Readonly<Record<BrokerFate, string>> = { up: "up", down: "down", lost: "disk lost" };
const CLICKS: Readonly<Record<BrokerFate, string>> = {
  up: "Click to fail it",
  down: "Click to lose its disk",
  lost: "Click to undo both",
};

interface SurvivalPictureProps {
  readonly topic: TopicDescription;
  readonly partitions: readonly PartitionStatistics[];
}

/**
 * What N, W and R mean: the replicas of a partition as shapes. A click on a broker fails it, and sentences say what
 * goes on and what stops.
 */
export function SurvivalPicture({
  topic: { replicas: n, writeQuorum: w, readQuorum: r, settings },
  partitions,
}: SurvivalPictureProps) {
  const quorum = { n, w, r };
  const survival = useSignal<Survival>(healthy(n));
  const nodeIds = partitions[0]?.replicaNodeIds ?? [];
  const flush = settings.flush ?? "batch";
  const { fates, leader } = survival.value;
  return (
    <section class="survival">
      <header class="section-head">
        <h2>What happens if brokers fail?</h2>
        <button
          type="button"
          disabled={fates.every((fate) => fate === "up")}
          onClick={() => {
            survival.value = healthy(n);
          }}
        >
          Start again
        </button>
      </header>
      <p class="muted">
        Try it: click a broker to fail it, again to lose its disk. This is a picture. Nothing happens to your cluster.
      </p>
      <div class="stage">
        <div class="brokers">
          {fates.map((fate, position) => {
            const nodeId = nodeIds[position] ?? position + 1;
            const role = fate !== "up" ? "" : position === leader ? "leader" : "follower";
            return (
              <button
                key={nodeId}
                type="button"
                class={`broker ${fate} ${role}`}
                title={CLICKS[fate]}
                onClick={() => {
                  survival.value = change(survival.value, position, NEXT[fate], quorum);
                }}
              >
                <Disk fate={fate} />
                <span>Broker {nodeId}</span> <small>{role === "" ? FATES[fate] : role}</small>
              </button>
            );
          })}
        </div>
        <Outcomes survival={survival.value} quorum={quorum} flush={flush} />
      </div>
    </section>
  );
}

/** A disk with three layers of records. */
const Disk = ({ fate }: { readonly fate: BrokerFate }) => (
  <svg viewBox="0 0 40 44" width="40" height="44" aria-hidden="true">
    <path class="body" d="M4 9v26c0 3 7 6 16 6s16-3 16-6V9" />
    <ellipse class="body" cx="20" cy="9" rx="16" ry="6" />
    {fate !== "lost" && <path class="layers" d="M4 18c0 3 7 6 16 6s16-3 16-6M4 27c0 3 7 6 16 6s16-3 16-6" />}
    {fate === "lost" && <path class="cross" d="m13 21 14 14m0-14L13 35" />}
  </svg>
);

interface Situation {
  readonly survival: Survival;
  readonly quorum: QuorumSettings;
  readonly flush: Flush;
}

function Outcomes(situation: Situation) {
  return (
    <div class="outcomes" role="status">
      <p class="event">{eventText(situation)}</p>
      <dl>
        {rowsOf(situation).map(({ name, isGood, text }) => (
          <div key={name}>
            <dt>
              <Mark severity={isGood ? "good" : "bad"} />
              {name}
            </dt>
            <dd>{text}</dd>
          </div>
        ))}
      </dl>
    </div>
  );
}

function rowsOf({ survival, quorum, flush }: Situation) {
  const { writes, reads, elections, data } = outcomeOf(survival, quorum, flush);
  const { n, w, r } = quorum;
  const up = countOf(survival, "up");
  const lost = countOf(survival, "lost");
  const toElect = Math.max(w, r);
  const stopped = data
    ? `stop until ${toElect} of ${plural(n, "broker")} ${toElect === 1 ? "is" : "are"} up`
    : "stop, because too few replicas are left";
  const noElection = writes
    ? "not possible: if the leader fails, the partition stops"
    : `not possible: they need ${plural(toElect, "replica")}`;
  return [
    {
      name: "Writes",
      isGood: writes,
      text: writes
        ? `go on: W=${w} of the ${plural(up, "broker")} that ${up === 1 ? "is" : "are"} up must store each record`
        : stopped,
    },
    { name: "Reads", isGood: reads, text: reads ? "go on from the leader" : "stop, because there is no leader" },
    {
      name: "Elections",
      isGood: elections,
      text: elections ? "possible: if the leader fails, another broker takes over" : noElection,
    },
    {
      name: "Records",
      isGood: data,
      text: data
        ? safety(quorum, flush)
        : `can be lost: an acknowledged record is certain to be on W=${plural(w, "disk")}, ` +
          `and ${lost} ${lost === 1 ? "is" : "are"} lost`,
    },
  ];
}

function safety(quorum: QuorumSettings, flush: Flush): string {
  if (flush === "batch") return "safe: every acknowledged record is on a disk";
  const machines = tolerance(quorum, flush).powerLost + 1;
  return `safe, unless ${machines === 1 ? "a machine loses power" : `${machines} machines lose power at the same time`}`;
}

const countOf = ({ fates }: Survival, wanted: BrokerFate): number => fates.filter((fate) => fate === wanted).length;

function eventText({ survival, quorum, flush }: Situation): string {
  const { writes, data, mayStillFail } = outcomeOf(survival, quorum, flush);
  if (!data) return "The partition has stopped, and acknowledged records can be lost.";
  if (!writes) return "The partition has stopped. It goes on by itself when enough brokers are back.";
  const isWhole = countOf(survival, "up") === quorum.n;
  const next = nextFailure(mayStillFail, isWhole ? "" : " more");
  if (isWhole) return `${quorum.n === 1 ? "The only broker is up" : "All brokers are up"}. ${next}`;
  return survival.event === "elected"
    ? `The others have elected a new leader, after a short pause. ${next}`
    : `The partition goes on. ${next}`;
}

function nextFailure(mayStillFail: number, more: string): string {
  if (mayStillFail === 0) return `One${more} failure can stop the partition.`;
  return mayStillFail === 1 ? `Any one${more} may fail.` : `Any ${mayStillFail}${more} may fail.`;
}
