import { cluster } from "../../../console/web/shell/cluster.ts";
import { Item, PROTOCOL_POLL_MS } from "../../../console/web/shell/navigation.tsx";
import { usePolled } from "../../../console/web/shell/polled.ts";
import type { ProtocolPages } from "../../../console/web/shell/protocol-pages.ts";
import { route } from "../../../console/web/shell/route.ts";
import type { AmqpAnswer } from "./amqp-answers.ts";
import { amqpLinks } from "./amqp-links.ts";
import { isInUse } from "./amqp-model.ts";
import { Amqp } from "./amqp-page.tsx";
import { AmqpExchangePage } from "./exchange-page.tsx";
import { AmqpQueuePage } from "./queue-page.tsx";

function NavigationItem() {
  const { answer } = usePolled<AmqpAnswer>("/amqp", PROTOCOL_POLL_MS);
  // With an open port, users come here to declare their first queue.
  const isServed = cluster.value.answer?.brokers.some(({ listeners }) => listeners?.["amqp"] !== undefined);
  if (!isServed && !answer?.vhosts.some(isInUse) && route.value.segments[0] !== "amqp") return null;
  return (
    <Item href="/amqp" icon="M3 12h6l5-7h7M9 12h12M9 12l5 7h7">
      AMQP
    </Item>
  );
}

function View({ kind }: { readonly kind: string | undefined }) {
  const { query } = route.value;
  const at = { vhost: query.get("vhost") ?? "/", name: query.get("name") ?? "" };
  if (kind === "queue") return <AmqpQueuePage key={JSON.stringify(at)} {...at} />;
  return kind === "exchange" ? <AmqpExchangePage key={JSON.stringify(at)} {...at} /> : <Amqp />;
}

export const amqpPages: ProtocolPages = {
  view: ([view, kind]) => (view === "amqp" ? { needs: [], page: <View kind={kind} /> } : undefined),
  NavigationItem,
  pageOf: ({ protocol, vhost, name, role }) =>
    protocol === "amqp" && role === "" ? amqpLinks.object("queue", { vhost, name }) : undefined,
  remedies: {
    "amqp policy set": () => ({ text: "Show the policies", href: "/amqp?kind=policy" }),
  },
};
