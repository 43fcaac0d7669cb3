import { useContext } from "preact/hooks";
import type { Permission } from "../../../base/access/access.ts";
import { NEVER_ABANDONED } from "../../../base/queues/abandonment-rules.ts";
import { shownName } from "../../../base/topics/display-name.ts";
import type { Problem, QueueDescription } from "../../../client/index.ts";
import { type Advice, adviceOf, type CoreCommand } from "../model/advice.ts";
import { change } from "../parts/change.ts";
import { confirmChange } from "../parts/confirm.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { toast } from "../parts/toast.tsx";
import { Protocols } from "../shell/protocol-pages.ts";
import { get, messageOf, pathOf, withQuery } from "../shell/requests.ts";
import { ALTER_CLUSTER, onGroup, onTopic } from "../shell/rights.ts";
import { links, route } from "../shell/route.ts";
import { addPartitions } from "./add-partitions.tsx";
import { drainBroker, rebalance, replaceBroker } from "./broker-changes.tsx";
import { changeQueueSettings } from "./change-queue-settings.tsx";
import { deleteGroup } from "./delete-group.tsx";
import { deleteQueue } from "./queue-changes.tsx";
import { changeReplicas, limitSize, trimTopic } from "./topic-changes.tsx";

type Offer = { readonly text: string } & (
  | { readonly href: string }
  | {
      readonly needs: Permission;
      readonly open: () => void;
      /** Whether it deletes data or replicas. */
      readonly isDrastic?: true;
    }
);
type OfferOf = (problem: Problem, advice: Advice) => Offer | undefined;

/** The dialogs of a queue group show its present jobs and settings. */
const withQueue =
  ({ topic = "", group = "" }: Problem, open: (queue: QueueDescription) => void) =>
  (): void =>
    void get<QueueDescription>(pathOf("queues", topic, group)).then(open, (thrown) => toast(messageOf(thrown)));

const keepJobs = ({ topic, group, display }: QueueDescription): void =>
  confirmChange({
    title: `Keep the jobs of ${shownName({ topic, group, display })}?`,
    children: (
      <p>
        The group is never abandoned. Its unfinished jobs keep retention from deleting records, so <code>{topic}</code>{" "}
        can grow without limit.
      </p>
    ),
    action: "Keep the jobs",
    run: change(
      pathOf("queues", topic, group, "update"),
      NEVER_ABANDONED,
      `${shownName({ topic, group, display })} keeps its jobs`,
    ),
  });

const updateQueue: OfferOf = (problem, { flags }) => {
  const needs = onGroup("alter", problem.group ?? "");
  if (flags["abandon-after"] === "0") return { text: "Keep the jobs", needs, open: withQueue(problem, keepJobs) };
  return {
    text: "Change the limits",
    needs,
    open: withQueue(problem, (queue) => changeQueueSettings(queue, () => {})),
  };
};

const updateTopic: OfferOf = (_problem, { operand: topic, flags }) => {
  const needs = onTopic("alter", topic);
  if ("partitions" in flags)
    return { text: "Add partitions", needs, open: () => addPartitions(topic, flags["partitions"]) };
  if ("replicas" in flags)
    return {
      text: "Reduce the replicas",
      needs,
      isDrastic: true,
      open: () => changeReplicas(topic, Number(flags["replicas"])),
    };
  const limit = { text: "Limit the size", needs, open: () => limitSize(topic, flags) };
  if ("retention-size" in flags) return { ...limit, isDrastic: true };
  return "local-retention-size" in flags ? limit : undefined;
};

const jobs = ({ topic = "", group = "" }: Problem, state: string | undefined): string =>
  withQuery(links.queue(topic, group), { state });
const schedules: OfferOf = ({ topic = "" }) => ({ text: "Open the schedules", href: links.topic(topic) });

const OFFERS: Readonly<Record<CoreCommand, OfferOf>> = {
  "broker drain": ({ nodeId = 0 }) => ({
    text: `Drain broker ${nodeId}`,
    needs: ALTER_CLUSTER,
    open: () => drainBroker(nodeId),
  }),
  "broker remove": () => ({ text: "Show the progress", href: "/brokers" }),
  "broker replace": (_, { operand }) => ({
    text: `Replace broker ${operand}`,
    needs: ALTER_CLUSTER,
    open: () => replaceBroker(Number(operand)),
  }),
  "cluster rebalance": () => ({ text: "Rebalance", needs: ALTER_CLUSTER, open: rebalance }),
  "cluster status": () => ({ text: "Show the brokers", href: "/brokers" }),
  consume: (_, { operand, flags }) => ({
    text: "Open the record",
    href: links.record(operand, Number(flags["partition"]), Number(flags["from"])),
  }),
  "group delete": ({ group = "", kafka }) => ({
    text: "Delete the group",
    needs: onGroup("delete", group),
    isDrastic: true,
    open: () => deleteGroup(group, kafka === true),
  }),
  "group describe": ({ group = "", kafka }) => ({ text: "Show the group", href: links.group({ group, kafka }) }),
  "queue dead list": (problem) => ({ text: "Show the dead letters", href: jobs(problem, "dead") }),
  "queue delete": (problem) => ({
    text: "Delete the group",
    needs: onGroup("delete", problem.group ?? ""),
    isDrastic: true,
    open: withQueue(problem, deleteQueue),
  }),
  "queue jobs": (problem, { flags }) => ({ text: "Show the jobs", href: jobs(problem, flags["state"]) }),
  "queue update": updateQueue,
  rule: () => ({ text: "Open the rules", href: "/access/rules" }),
  "schedule list": schedules,
  "schedule set": schedules,
  "topic describe": (_, { operand }) => ({ text: "Show the partitions", href: links.topic(operand) }),
  "topic trim": (_, { operand, flags }) => ({
    text: "Delete the records",
    needs: onTopic("delete", operand),
    isDrastic: true,
    open: () => trimTopic(operand, flags),
  }),
  "topic update": updateTopic,
  "verify status": () => ({ text: "Show the verification", href: "/brokers" }),
  "transaction list": () => ({ text: "Show the transactions", href: "/transactions" }),
};

/** Returns the pages on which the user can look at the subject of a problem before changing it, the best one first. */
function pagesOf(problem: Problem): Offer[] {
  const { kind, topic, group, kafka } = problem;
  if (kind.startsWith("QUEUE_")) return [{ text: "Show the jobs", href: jobs(problem, "waiting") }];
  if (group !== undefined) return [{ text: "Show the group", href: links.group({ group, kafka }) }];
  if (topic === undefined)
    return route.value.segments[0] === "brokers" ? [] : [{ text: "Show the brokers", href: "/brokers" }];
  return [
    { text: "Show the topic", href: links.topic(topic) },
    { text: "Show the records", href: links.records(topic) },
  ];
}

function isElsewhere(offer: Offer): boolean {
  // Reading the route renders the offers again when the address changes.
  const query = route.value.query.toString();
  return !("href" in offer) || offer.href !== location.pathname + (query && `?${query}`);
}

/**
 * Puts links first and drastic changes last, whatever the order in the remedy. A drastic change is never the only
 * offer.
 */
function harmlessFirst(advised: readonly Offer[], problem: Problem): Offer[] {
  const pages = advised.filter((offer) => "href" in offer);
  const changes = advised.filter((offer) => "open" in offer);
  const looks =
    pages.length > 0 || changes.length === 0
      ? pages.filter(isElsewhere)
      : pagesOf(problem).filter(isElsewhere).slice(0, 1);
  const harmless = [...looks, ...changes.filter(({ isDrastic }) => !isDrastic)];
  return harmless.length === 0 ? [] : [...harmless, ...changes.filter(({ isDrastic }) => isDrastic)];
}

/** A button or a link for each command in a problem's remedy. */
export function Remedies({ problem }: { readonly problem: Problem }) {
  const pages = new Map(useContext(Protocols).flatMap(({ remedies }) => Object.entries(remedies)));
  const offers: Readonly<Record<string, OfferOf>> = OFFERS;
  const advised = adviceOf(problem, [...pages.keys()]).flatMap(
    (advice): Offer | [] => pages.get(advice.command)?.(advice) ?? offers[advice.command]?.(problem, advice) ?? [],
  );
  return (
    <p class="actions remedies">
      {harmlessFirst(advised, problem).map((offer) =>
        "open" in offer ? (
          <ActionButton key={offer.text} needs={offer.needs} onClick={offer.open}>
            {offer.text}
          </ActionButton>
        ) : (
          <a key={offer.text} class="button" href={offer.href}>
            {offer.text}
          </a>
        ),
      )}
    </p>
  );
}
