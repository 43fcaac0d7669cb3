/**
 * The writers of a topic, the topic and its readers, from left to right. They are lists of links, and the lines are
 * only decoration, so keyboards and screen readers need nothing else.
 */
import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useContext } from "preact/hooks";
import { displayName } from "../../../base/topics/display-name.ts";
import { PARTY_COUNT, partyKey } from "../../../base/traffic/topic-traffic.ts";
import type { TopicParty, TopicTraffic } from "../../../client/index.ts";
import { missingBrokerTexts } from "../model/connections.ts";
import { formatRate } from "../model/format.ts";
import { inOrder, lagText, lineWidths, partyDetail, partyTitle, protocolText, type Side } from "../model/traffic.ts";
import { Condition } from "../parts/mark.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { Loaded } from "../parts/state.tsx";
import { usePolled } from "../shell/polled.ts";
import { Protocols } from "../shell/protocol-pages.ts";
import { pathOf, withQuery } from "../shell/requests.ts";
import { DESCRIBE_CLUSTER, lacks, onTopic, reasonOf } from "../shell/rights.ts";
import { links } from "../shell/route.ts";
import { sendRecord } from "./send-record.tsx";

const POLL_MS = 3_000;

interface PictureProps {
  readonly topic: string;
  /** Describes the topic, in the middle of the picture. */
  readonly children: ComponentChildren;
}

export function TrafficPicture({ topic, children }: PictureProps) {
  const showsMore = useSignal(false);
  const polled = usePolled<TopicTraffic>(
    withQuery(pathOf("topics", topic, "traffic"), { partiesMax: showsMore.value ? PARTY_COUNT.max : undefined }),
    POLL_MS,
  );
  const { writers = [], readers = [] } = polled.answer ?? {};
  const hasMore = [...writers, ...readers].some(({ kind }) => kind === "others");
  const toggle = (): void => {
    showsMore.value = !showsMore.value;
  };
  return (
    <section class="traffic" aria-label="Writers and readers">
      <header class="section-head">
        <h2>Writers and readers</h2>
        {(hasMore || showsMore.value) && (
          <button type="button" class="link" aria-expanded={showsMore.value} onClick={toggle}>
            {showsMore.value ? "Show fewer" : "Show more"}
          </button>
        )}
      </header>
      <Loaded polled={polled} rows={3}>
        {(traffic) => (
          <>
            {missingBrokerTexts(traffic, "clients are").map((text) => (
              <p key={text} class="note warning">
                {text}
              </p>
            ))}
            <div class="traffic-picture">
              <Parties side="writers" topic={topic} traffic={traffic} />
              <div class="traffic-topic">{children}</div>
              <Parties side="readers" topic={topic} traffic={traffic} />
            </div>
            {traffic.hidesClients && <p class="muted">Single clients are not shown. {reasonOf(DESCRIBE_CLUSTER)}</p>}
          </>
        )}
      </Loaded>
    </section>
  );
}

interface SideProps {
  readonly side: Side;
  readonly topic: string;
  readonly traffic: TopicTraffic;
}

function Parties({ side, topic, traffic }: SideProps) {
  const parties = inOrder(traffic[side]);
  return (
    <div class={`traffic-side ${side}`}>
      {parties.length === 0 ? (
        <Nobody side={side} topic={topic} traffic={traffic} />
      ) : (
        <ul aria-label={side === "writers" ? "Writers" : "Readers"}>
          {parties.map((party, at) => (
            // Clients that differ only in a hidden exchange have the same key.
            <li key={`${partyKey(party)} ${party.kind === "client" && party.via === "" ? at : ""}`}>
              <Party party={party} side={side} />
            </li>
          ))}
        </ul>
      )}
      <Lines parties={parties} side={side} widthOf={lineWidths(traffic)} />
    </div>
  );
}

function Party({ party, side }: { readonly party: TopicParty; readonly side: Side }) {
  const href = usePartyLink(party);
  const title = partyTitle(party, side);
  const protocol = protocolText(party);
  const detail = partyDetail(party, side);
  const lag = lagText(party);
  return (
    <div class={`party ${party.kind === "others" ? "others" : ""}`}>
      <p class="party-name">
        {href === undefined ? (
          <bdi title={title}>{title}</bdi>
        ) : (
          <a href={href} title={title}>
            <bdi>{title}</bdi>
          </a>
        )}{" "}
        {protocol !== "" && <span class="tag">{protocol}</span>}
      </p>
      <p class="party-rate">
        <span class="unseen">Records: </span>
        {formatRate(party.recordsPerSecond)}
      </p>
      <p class="party-facts">
        <small>
          <bdi>{detail}</bdi>
        </small>{" "}
        {side === "readers" && (
          <small class="party-lag">
            {lag.isWarning ? <Condition severity="warning">{lag.text}</Condition> : lag.text}
          </small>
        )}
      </p>
    </div>
  );
}

function usePartyLink(party: TopicParty): string | undefined {
  const protocols = useContext(Protocols);
  const { kind, protocol, name, host, topic, group, vhost } = party;
  const own = protocols.flatMap(({ partyLink }) => partyLink?.(party) ?? [])[0];
  if (own !== undefined) return own;
  if (kind === "group") return links.group({ group: name, kafka: protocol === "kafka" });
  if (kind === "client") return withQuery("/connections", { contains: name || host });
  if (kind !== "queue" && kind !== "deadLetters") return undefined;
  const display = displayName({ kind: "AMQP queue", name, vhost, protocol });
  const [page] = vhost === "" ? [] : protocols.flatMap(({ pageOf }) => pageOf?.(display) ?? []);
  return page ?? (group === "" ? undefined : links.queue(topic, group));
}

/** All items of a list have the same height, so each line finds its item without a measurement. */
function Lines({
  parties,
  side,
  widthOf,
}: {
  readonly parties: readonly TopicParty[];
  readonly side: Side;
  readonly widthOf: (party: TopicParty) => number;
}) {
  const [outer, inner] = side === "writers" ? [0, 100] : [100, 0];
  return (
    <div class="traffic-lines">
      <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
        {parties.length === 0 && <path class="idle" d="M0 50H100" stroke-width="1.5" />}
        {parties.map((party, at) => {
          const y = (100 * (at + 0.5)) / parties.length;
          const d = `M${outer} ${y}C50 ${y} 50 50 ${inner} 50`;
          return <path key={d} class={party.recordsPerSecond ? "" : "idle"} d={d} stroke-width={widthOf(party)} />;
        })}
      </svg>
    </div>
  );
}

function Nobody({ side, topic, traffic }: SideProps) {
  const isWhole = !traffic.hidesClients && missingBrokerTexts(traffic, "clients are").length === 0;
  if (side === "writers") {
    return (
      <div class="party nobody">
        <p>{isWhole ? "No records in the last minute." : "No known writer."}</p>
        <small>Producers and publishers of all protocols appear here with their rates.</small>
        <ActionButton needs={onTopic("write", topic)} onClick={() => sendRecord(topic)}>
          Write a record
        </ActionButton>
      </div>
    );
  }
  return (
    <div class="party nobody">
      <p>{isWhole ? "Nobody reads this topic." : "No known reader."}</p>
      <small>Consumer groups, queues and subscribers appear here with their lag.</small>
      {!lacks(onTopic("read", topic)) && <a href={links.records(topic)}>Look at its records</a>}
    </div>
  );
}
