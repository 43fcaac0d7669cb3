import { compactionOf, hasRetention } from "../../../base/topics/cleanup.ts";
import { explainCompaction } from "../../../base/topics/explain-compaction.ts";
import { explainDurability } from "../../../base/topics/explain-durability.ts";
import { usesAppendTime } from "../../../base/topics/topic-settings.ts";
import type { TopicDescription } from "../../../client/index.ts";
import { formatDay } from "../model/format.ts";
import { formerQuorums, quorumsText } from "../model/pending-change.ts";
import { retention, tiering } from "../model/retention.ts";
import { ActionButton } from "../parts/permitted.tsx";
import { zone } from "../shell/preferences.ts";
import { onTopic } from "../shell/rights.ts";
import { changeRetention } from "./change-retention.tsx";

const FLUSH_INTERVAL_MS_DEFAULT = 1_000;

/** The settings of a topic as sentences. */
export function TopicSettings({ topic }: { readonly topic: TopicDescription }) {
  const { settings, replicas: n, writeQuorum: w, readQuorum: r, createdMs } = topic;
  const flush = settings.flush ?? "batch";
  const { sentences } = explainDurability({
    quorum: { n, w, r },
    flush,
    flushIntervalMs: settings.flushIntervalMs ?? FLUSH_INTERVAL_MS_DEFAULT,
  });
  const compaction = compactionOf(settings);
  const former = formerQuorums(topic);
  return (
    <section>
      <header class="section-head">
        <h2>Settings</h2>
        {hasRetention(settings) && (
          <ActionButton needs={onTopic("alter", topic.name)} onClick={() => changeRetention(topic)}>
            Change retention
          </ActionButton>
        )}
      </header>
      <dl class="sentences">
        <dt>Records are kept</dt>
        <dd>{hasRetention(settings) ? retention(settings) : "until compaction removes them."}</dd>
        {settings.tiered !== undefined && (
          <>
            <dt>Tiering</dt>
            <dd>{tiering(settings)}</dd>
          </>
        )}
        {compaction !== undefined && (
          <>
            <dt>Compaction</dt>
            <dd>{explainCompaction(compaction)}</dd>
          </>
        )}
        {usesAppendTime(settings) && (
          <>
            <dt>Timestamps</dt>
            <dd>The leader gives each record the time at which it accepts the record.</dd>
          </>
        )}
        {former !== undefined && (
          <>
            <dt>In effect</dt>
            <dd>
              {former}. The following describes the requested {quorumsText(topic)}.
            </dd>
          </>
        )}
        {sentences.map(({ about, text }) => (
          <>
            <dt>{about}</dt>
            <dd>{text}</dd>
          </>
        ))}
        <dt>Created</dt>
        <dd>{formatDay(createdMs, zone.value)}</dd>
      </dl>
    </section>
  );
}
