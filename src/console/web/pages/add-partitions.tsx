import type { TopicDescription } from "../../../client/index.ts";
import type { GrowthOutlook, TopicAnswer } from "../../api/messages.ts";
import { factorProblem, unorderedTitle, waitingTitle } from "../model/growth.ts";
import { pendingPartitions } from "../model/pending-change.ts";
import { COUNT, problemOf } from "../model/quantities.ts";
import { ActionRow } from "../parts/confirm.tsx";
import { CloseRow, Dialog, openDialog } from "../parts/dialog.tsx";
import { Fetched } from "../parts/fetched.tsx";
import { Field, useForm } from "../parts/field.tsx";
import { toast } from "../parts/toast.tsx";
import { pathOf, post } from "../shell/requests.ts";

const ORDERS = { keep: "Keep the order of each key", ignore: "Do not keep the order" };

/** @param advised the number of partitions. Default: twice the present number */
export const addPartitions = (topic: string, advised?: string): void =>
  openDialog(
    <Dialog title={`Add partitions to ${topic}`}>
      <Fetched<TopicAnswer> path={pathOf("topics", topic)} fallback={<CloseRow />}>
        {(answer) => <PartitionsForm topic={answer.topic} advised={advised ?? String(2 * answer.topic.partitions)} />}
      </Fetched>
    </Dialog>,
  );

function PartitionsForm({ topic, advised }: { readonly topic: TopicDescription; readonly advised: string }) {
  const { name, partitions: present } = topic;
  const [{ count, order }, bind] = useForm(() => ({ count: advised, order: "keep" }));
  const [partitions = 0, keepOrder] = [COUNT.parse(count), order === "keep"];
  const problem = problemOf(COUNT, count) ?? (keepOrder ? factorProblem(present, partitions) : undefined);
  const body = { partitions, ...(keepOrder && { keepOrder }) };
  return (
    <>
      <Field
        label="New number of partitions"
        note={`More than the present ${present}. Partitions cannot be removed.`}
        problem={problem}
        {...bind("count")}
      />
      <Field label="Order" options={ORDERS} {...bind("order")} />
      {keepOrder ? (
        <Fetched<GrowthOutlook> path={pathOf("topics", name, "growth")}>
          {(outlook) => <Outlook {...outlook} />}
        </Fetched>
      ) : (
        <p>Keys move to other partitions, so a key's new records can be processed before its old ones.</p>
      )}
      <ActionRow
        action="Add the partitions"
        isDangerous
        isReady={partitions > present && problem === undefined}
        run={async () => {
          const changed = await post<TopicDescription>(pathOf("topics", name, "update"), body);
          toast(pendingPartitions(changed, present) ?? `The topic ${name} has ${partitions} partitions`);
        }}
      />
    </>
  );
}

const Outlook = (outlook: GrowthOutlook) => (
  <>
    <Listed title={unorderedTitle(outlook)} items={outlook.unordered} />
    {outlook.notes.map((note) => (
      <p key={note}>{note}</p>
    ))}
    <Listed title={waitingTitle(outlook)} items={outlook.waiting} />
  </>
);

const Listed = ({ title, items }: { readonly title: string | undefined; readonly items: readonly string[] }) => (
  <>
    {title !== undefined && <p>{items.length > 0 ? <strong>{title}</strong> : title}</p>}
    {items.map((item) => (
      <p key={item}>{item}</p>
    ))}
  </>
);
