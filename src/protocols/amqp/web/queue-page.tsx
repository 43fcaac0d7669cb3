/** The page of one AMQP queue. */
import { useState } from "preact/hooks";
import { onQueue } from "../../../base/access/scoped-rule-names.ts";
import type { AmqpDetails, AmqpName } from "../../../client/index.ts";
import { formatAbout, formatCount, formatRate } from "../../../console/web/model/format.ts";
import { Problems, useProblems } from "../../../console/web/pages/problems.tsx";
import { Figures } from "../../../console/web/parts/figures.tsx";
import { HistoryChart } from "../../../console/web/parts/history-chart.tsx";
import { Page } from "../../../console/web/parts/page.tsx";
import { ActionButton } from "../../../console/web/parts/permitted.tsx";
import { Loaded } from "../../../console/web/parts/state.tsx";
import { Text } from "../../../console/web/parts/text.tsx";
import { usePolled } from "../../../console/web/shell/polled.ts";
import { withQuery } from "../../../console/web/shell/requests.ts";
import { lacks, offersChanges, onGroup, onTopic } from "../../../console/web/shell/rights.ts";
import { links } from "../../../console/web/shell/route.ts";
import { onExchange } from "../model/amqp-permissions.ts";
import { amqpLinks } from "./amqp-links.ts";
import { queueKind } from "./amqp-model.ts";
import { IncomingBindings } from "./bindings.tsx";
import { type Got, GotMessages, getMessages } from "./get-messages.tsx";
import { moveMessages } from "./move-messages.tsx";
import { publishMessage } from "./publish-message.tsx";
import { deleteQueue, purgeQueue } from "./queue-changes.tsx";
import { Settings } from "./settings.tsx";

type Details = AmqpDetails<"queue">;

const POLL_MS = 2_000;
const READY = [{ name: "Ready", series: "waiting" }];
const PUBLISHED = { name: "Published", series: "records_in" };
const STREAM_RATES = [PUBLISHED, { name: "Delivered", series: "records_out" }];
const RATES = [PUBLISHED, { name: "Acked", series: "done" }, { name: "Nacked", series: "failed" }];

export function AmqpQueuePage({ vhost, name }: AmqpName) {
  const polled = usePolled<Details>(withQuery("/amqp/object", { kind: "queue", vhost, name }), POLL_MS);
  const { answer, retry: onChange } = polled;
  const [got, setGot] = useState<Got>();
  const onGot = (messages: Got): void => {
    setGot(messages);
    onChange();
  };
  return (
    <Page
      title={name}
      above={{ href: amqpLinks.list(vhost, "queue"), text: "AMQP queues" }}
      actions={offersChanges() && answer && <Actions details={answer} onChange={onChange} onGot={onGot} />}
    >
      <Loaded polled={polled} rows={8}>
        {(details) => (
          <>
            <Summary queue={details.object} />
            {got !== undefined && <GotMessages got={got} onClose={() => setGot(undefined)} />}
            <Charts queue={details.object} />
            <IncomingBindings kind="queue" details={details} onChange={onChange} />
            <Settings details={details} prefix="x-" onChange={onChange} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

interface ActionsProps {
  readonly details: Details;
  readonly onChange: () => void;
  readonly onGot: (got: Got) => void;
}

function Actions({ details, onChange, onGot }: ActionsProps) {
  const queue = details.object;
  const { vhost, name, kind, exclusive } = queue;
  const read = onQueue("read", queue);
  return (
    <>
      <ActionButton
        needs={onExchange("write", { vhost, name: "" })}
        onClick={() => publishMessage({ vhost, exchange: "", queue: name }, onChange)}
      >
        Publish
      </ActionButton>
      {kind !== "stream" && !exclusive && (
        <>
          <ActionButton needs={read} onClick={() => getMessages({ details, onGot })}>
            Get messages
          </ActionButton>
          <ActionButton needs={read} onClick={() => moveMessages({ queue, onChange })}>
            Move messages
          </ActionButton>
          <ActionButton needs={read} onClick={() => purgeQueue(queue, onChange)}>
            Purge
          </ActionButton>
        </>
      )}
      {!exclusive && (
        <ActionButton needs={onQueue("delete", queue)} onClick={() => deleteQueue(queue)}>
          Delete
        </ActionButton>
      )}
    </>
  );
}

interface QueueProps {
  readonly queue: Details["object"];
}

/** The rules of a queue do not cover its topic and group, which have their own pages. */
const isStorageHidden = ({ topic, group }: Details["object"]): boolean =>
  (topic !== undefined && lacks(onTopic("describe", topic))) ||
  (group !== undefined && lacks(onGroup("describe", group)));

function Summary({ queue }: QueueProps) {
  const { vhost, kind, durable, autoDelete, exclusive, nodeId, topic, group } = queue;
  const features = [queueKind(queue), durable ? "durable" : "transient", ...(autoDelete ? ["auto-delete"] : [])];
  const problems = useProblems(topic === undefined ? undefined : { topic }).filter(
    (problem) => topic !== undefined && problem.topic === topic && (problem.group ?? group) === group,
  );
  const rates = [
    { name: "In", value: formatRate(queue.publishedPerSecond) },
    { name: "Out", value: formatRate(queue.deliveredPerSecond) },
  ];
  const counts = [
    { name: "Ready", value: formatCount(queue.ready) },
    { name: "Unacked", value: formatCount(queue.unacknowledged) },
    { name: "Delayed", value: formatCount(queue.delayed) },
    { name: "Consumers", value: formatCount(queue.consumers) },
  ];
  return (
    <>
      <div class="notes">
        <p class="muted">
          Queue in the virtual host <Text>{vhost}</Text>: {features.join(", ")}
          {nodeId !== undefined && `, on broker ${nodeId}`}.{" "}
          {exclusive && "Only the connection that has declared it can read or delete it."}
        </p>
        {topic !== undefined && !isStorageHidden(queue) && (
          <p class="muted">
            See also{" "}
            {group === undefined ? (
              <a href={links.records(topic)}>its messages</a>
            ) : (
              <a href={links.queue(topic, group)}>its consumers, delayed messages and kept dead letters</a>
            )}
            , and <a href={links.topic(topic)}>its topic</a> with publishers and replicas.
          </p>
        )}
      </div>
      <Problems problems={problems} isLinked={false} />
      <Figures
        figures={[...(kind === "stream" ? [{ name: "Messages", value: formatCount(queue.ready) }] : counts), ...rates]}
      />
    </>
  );
}

function Charts({ queue }: QueueProps) {
  const { topic, group } = queue;
  if (topic === undefined) return null;
  if (group === undefined)
    return isStorageHidden(queue) ? null : (
      <HistoryChart
        title="Messages per second"
        subject={{ topic }}
        lines={STREAM_RATES}
        format={formatRate}
        height={120}
        least={1}
      />
    );
  const chart = { subject: { topic, queue: group }, height: 120 };
  return (
    <div class="columns">
      <HistoryChart title="Ready messages" {...chart} lines={READY} format={formatAbout} least={10} hasRange={false} />
      <HistoryChart title="Messages per second" {...chart} lines={RATES} format={formatRate} least={1} />
    </div>
  );
}
