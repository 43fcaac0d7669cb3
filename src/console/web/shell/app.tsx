import { useContext, useEffect } from "preact/hooks";
import type { Permission } from "../../../base/access/access.ts";
import type { ClusterAnswer } from "../../api/messages.ts";
import { plural } from "../model/format.ts";
import { Access } from "../pages/access.tsx";
import { Brokers } from "../pages/brokers.tsx";
import { Connections } from "../pages/connections.tsx";
import { GroupPage } from "../pages/group.tsx";
import { Groups } from "../pages/groups.tsx";
import { JobPage } from "../pages/job.tsx";
import { Load } from "../pages/load.tsx";
import { Login } from "../pages/login.tsx";
import { Overview } from "../pages/overview.tsx";
import { Playground } from "../pages/playground.tsx";
import { QueuePage } from "../pages/queue.tsx";
import { Queues } from "../pages/queues.tsx";
import { Records } from "../pages/records.tsx";
import { Schemas } from "../pages/schemas.tsx";
import { TopicPage } from "../pages/topic.tsx";
import { Topics } from "../pages/topics.tsx";
import { Transactions } from "../pages/transactions.tsx";
import { DialogPlace } from "../parts/dialog.tsx";
import { Page } from "../parts/page.tsx";
import { NotPermitted } from "../parts/permitted.tsx";
import { ToastPlace } from "../parts/toast.tsx";
import { cluster } from "./cluster.ts";
import { Footer, Navigation } from "./navigation.tsx";
import { usePolled } from "./polled.ts";
import { Protocols } from "./protocol-pages.ts";
import { RequestError } from "./requests.ts";
import { DESCRIBE_CLUSTER, lacks, onGroup, onSchemas, onTopic } from "./rights.ts";
import { type Route, route } from "./route.ts";
import { useSession } from "./session.ts";

const POLL_MS = 2_000;

export function App() {
  const { answer, error } = useSession();
  if (answer === undefined && error === undefined) return null;
  const isLoginWanted = route.value.segments[0] === "login" && answer?.authMode === "optional";
  if (
    answer !== undefined &&
    answer.state !== "active" &&
    (answer.state === "ended" || answer.authMode === "required" || isLoginWanted)
  ) {
    return <Login session={answer} />;
  }
  return <Frame />;
}

function Frame() {
  const mayAsk = !lacks(DESCRIBE_CLUSTER);
  const polled = usePolled<ClusterAnswer>(mayAsk ? "/cluster" : undefined, POLL_MS);
  useEffect(() => {
    cluster.value = mayAsk ? polled : { ...polled, answer: undefined, error: undefined, askedMs: undefined };
  }, [mayAsk, polled.answer, polled.error, polled.askedMs]);
  return (
    <>
      <a class="skip" href="#content">
        Skip to the content
      </a>
      <Navigation />
      <main id="content">
        <Elsewhere />
        <View route={route.value} />
        <Footer />
      </main>
      <Announcements />
      <ToastPlace />
      <DialogPlace />
    </>
  );
}

/** Returns the permissions without which a view has nothing to show. Lists need none, because brokers filter them. */
function needsOf([view = "", name, part, detail]: Route["segments"]): readonly Permission[] {
  if (view === "topics" && name !== undefined) return [onTopic(part === "records" ? "read" : "describe", name)];
  if (view === "groups" && name !== undefined) return [onGroup("describe", name)];
  if (view === "queues" && name !== undefined && part !== undefined)
    return [onGroup("describe", part), onTopic(detail === "job" ? "read" : "describe", name)];
  if (view === "schemas") return [onSchemas("read")];
  return ["transactions", "connections", "load", "brokers"].includes(view) ? [DESCRIBE_CLUSTER] : [];
}

function View({ route: { segments, query } }: { readonly route: Route }) {
  const [view = "", name, part, detail] = segments;
  const kafkaGroup = query.get("kafka");
  const [ofProtocol] = useContext(Protocols).flatMap((protocol) => protocol.view(segments) ?? []);
  const missing = (ofProtocol?.needs ?? needsOf(segments)).find(lacks);
  if (missing !== undefined) {
    return (
      <Page title="No permission">
        <NotPermitted permission={missing} />
      </Page>
    );
  }
  if (ofProtocol !== undefined) return <>{ofProtocol.page}</>;
  if (view === "topics" && name !== undefined)
    return part === "records" ? <Records key={name} topic={name} /> : <TopicPage key={name} name={name} />;
  if (view === "groups" && name !== undefined) return <GroupPage key={name} name={name} />;
  if (view === "queues" && name !== undefined && part !== undefined) {
    return detail === "job" ? (
      <JobPage key={`${name} ${part} ${query}`} topic={name} group={part} query={query} />
    ) : (
      <QueuePage key={`${name} ${part}`} topic={name} group={part} />
    );
  }
  if (view === "" || view === "login") return <Overview />;
  if (view === "topics") return <Topics />;
  if (view === "groups")
    return kafkaGroup === null ? <Groups /> : <GroupPage key={`kafka ${kafkaGroup}`} name={kafkaGroup} kafka />;
  if (view === "queues") return <Queues />;
  if (view === "transactions") return <Transactions />;
  if (view === "connections") return <Connections />;
  if (view === "load") return <Load />;
  if (view === "brokers") return <Brokers />;
  if (view === "schemas") return <Schemas />;
  if (view === "access") return <Access tab={name} />;
  // Only the console of `quire dev` has a playground.
  if (view === "playground" && cluster.value.answer?.playground !== false) return <Playground />;
  return (
    <Page title="Not found">
      <p class="empty">
        There is no page at this address. <a href="/">Go to the overview</a>
      </p>
    </Page>
  );
}

/** Links to the consoles of the other brokers, while the one that serves this page does not answer. */
function Elsewhere() {
  const { answer, error } = cluster.value;
  if (!(error instanceof RequestError && error.reason === "UNREACHABLE") || answer === undefined) return null;
  const others = answer.brokers.filter(
    ({ nodeId, httpAddress, alive }) => alive && httpAddress !== undefined && nodeId !== answer.servedBy,
  );
  return (
    <div class="elsewhere" role="alert">
      <strong>
        {answer.servedBy === undefined
          ? "The server of this page does not answer."
          : `Broker ${answer.servedBy}, which serves this page, does not answer.`}
      </strong>
      {others.length > 0 && (
        <span>
          Continue at{" "}
          {others.map(({ nodeId, httpAddress }) => (
            <a key={nodeId} href={`${location.protocol}//${httpAddress}${location.pathname}${location.search}`}>
              broker {nodeId}
            </a>
          ))}
        </span>
      )}
    </div>
  );
}

/** Tells a screen reader about the most urgent problem when it changes. */
function Announcements() {
  const { answer } = cluster.value;
  const first = answer?.problems[0];
  return (
    <div class="unseen" role="status" aria-label="Problems">
      {answer === undefined
        ? ""
        : first === undefined
          ? "No problems"
          : `${plural(answer.problemCount, "problem")}. ${first.summary}`}
    </div>
  );
}
