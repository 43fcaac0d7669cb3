import type { HistorySubject } from "../../client/index.ts";
import { Fields, given, refuseField } from "./fields.ts";
import { growthOutlook } from "./growth-outlook.ts";
import type { ClusterAnswer, ProblemsAnswer, TopicAnswer } from "./messages.ts";
import { type Route, readRoute } from "./routes.ts";

export const PAGE_FIELDS = ["contains", "order", "after", "pageSize"];
/** After this time without an answer of any broker, the page can say so. */
const CLUSTER_TIMEOUT_MS = 4_000;
const SUBJECTS = ["cluster", "nodeId", "topic", "group", "kafkaGroup"];

export const pageOf = (fields: Fields) =>
  given({ contains: fields.text("contains"), after: fields.text("after"), pageSize: fields.wholeNumber("pageSize") });

/** The name of a Kafka group is a parameter, because it can be any text. */
export const kafkaGroupOf = (query: URLSearchParams): string => Fields.ofQuery(query, ["name"]).text("name") ?? "";

function subjectOf(fields: Fields): HistorySubject {
  const named = SUBJECTS.filter((name) => fields.has(name));
  if (named.length !== 1) refuseField("the query", named, `name one of ${SUBJECTS.join(", ")}`);
  const nodeId = fields.wholeNumber("nodeId", { min: 1 });
  const topic = fields.text("topic");
  const group = fields.text("group");
  const queue = fields.text("queue");
  if (queue !== undefined) return { topic: fields.required("topic", topic), queue };
  if (nodeId !== undefined) return { nodeId };
  if (topic !== undefined) return { topic };
  if (group !== undefined) return { group };
  if (fields.has("kafkaGroup")) return { kafkaGroup: fields.text("kafkaGroup") ?? "" };
  return fields.flag("cluster") === true ? "cluster" : fields.refuse("cluster", "use true");
}

/** The requests that return the state of the cluster. */
export function readRoutes(console: Pick<ClusterAnswer, "playground" | "servedBy">): readonly Route[] {
  return [
    readRoute(
      "/cluster",
      [],
      async (quire) =>
        ({
          ...(await quire.statistics().cluster({ timeoutMs: CLUSTER_TIMEOUT_MS })),
          clusterId: quire.clusterId,
          ...console,
        }) satisfies ClusterAnswer,
    ),
    readRoute("/problems", ["kind", "topic", "group"], async (quire, fields): Promise<ProblemsAnswer> => {
      const selection = given({ kind: fields.text("kind"), topic: fields.text("topic"), group: fields.text("group") });
      const { problems } = await quire.statistics().cluster({ problems: selection, timeoutMs: CLUSTER_TIMEOUT_MS });
      return { problems };
    }),
    readRoute("/load", [], (quire) => quire.statistics().load()),
    readRoute("/topics", [...PAGE_FIELDS, "withoutDerived", "ownerTopic"], (quire, fields) =>
      quire.statistics().topics({
        byDisplayName: true,
        ...pageOf(fields),
        ...given({ order: fields.oneOf("order", ["name", "traffic", "size", "health"]) }),
        ...given({ withoutDerived: fields.flag("withoutDerived"), ownerTopic: fields.text("ownerTopic") }),
      }),
    ),
    readRoute("/topics/:topic", [], async (quire, _, { topic: name }) => {
      const [topic, partitions] = await Promise.all([
        quire.topic(name).describe(),
        quire.statistics().partitions(name),
      ]);
      // Only such a partition can be late with a change of its quorums, and the states of replicas are not free.
      const mayBeLate = partitions.some(
        ({ leaderNodeId, incompleteNodeIds, targetNodeIds }) =>
          leaderNodeId === undefined || incompleteNodeIds.length > 0 || targetNodeIds !== undefined,
      );
      if (!mayBeLate) return { topic, partitions } satisfies TopicAnswer;
      const examined = quire.topic(name).describe({ replicaStates: true, timeoutMs: CLUSTER_TIMEOUT_MS });
      return { topic: await examined.catch(() => topic), partitions } satisfies TopicAnswer;
    }),
    readRoute("/topics/:topic/traffic", ["partiesMax"], (quire, fields, { topic }) =>
      quire.statistics().traffic(topic, given({ partiesMax: fields.wholeNumber("partiesMax") })),
    ),
    readRoute("/topics/:topic/growth", [], (quire, _, { topic }) => growthOutlook(quire, topic)),
    readRoute("/groups", [...PAGE_FIELDS, "topic"], async (quire, fields) => {
      const order = fields.oneOf("order", ["name", "lagTime", "lagRecords"]);
      return await quire
        .statistics()
        .groups({ withKafka: true, ...pageOf(fields), ...given({ order, topic: fields.text("topic") }) });
    }),
    readRoute("/groups/:group", [], (quire, _, { group }) => quire.groups().describe(group)),
    {
      kind: "read",
      path: "/kafka-group",
      run: (quire, { query }) => quire.groups().describe(kafkaGroupOf(query), { kafka: true }),
    },
    readRoute("/queues", [...PAGE_FIELDS, "topic"], async (quire, fields) => {
      const order = fields.oneOf("order", ["name", "oldestWaiting", "waiting", "dead"]);
      return await quire
        .statistics()
        .queues({ byDisplayName: true, ...pageOf(fields), ...given({ order, topic: fields.text("topic") }) });
    }),
    readRoute("/history", [...SUBJECTS, "queue", "durationMs"], (quire, fields) =>
      quire.statistics().history(subjectOf(fields), given({ durationMs: fields.wholeNumber("durationMs") })),
    ),
  ];
}
