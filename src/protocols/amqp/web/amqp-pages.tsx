import { Item, PROTOCOL_POLL_MS } from "../../../console/web/shell/navigation.js";
import { usePolled } from "../../../console/web/shell/polled.js";
import type { ProtocolPages } from "../../../console/web/shell/protocol-pages.js";
import { route } from "../../../console/web/shell/route.js";
import type { AmqpAnswer } from "./amqp-answers.js";
import { isInUse } from "./amqp-model.js";
import { Amqp } from "./amqp-page.js";

function NavigationItem() {
  const { answer } = usePolled<AmqpAnswer>("/amqp", PROTOCOL_POLL_MS);
  if (!answer?.vhosts.some(isInUse) && route.value.segments[0] !== "amqp") return null;
  return (
    <Item href="/amqp" icon="M3 12h6l5-7h7M9 12h12M9 12l5 7h7">
      AMQP
    </Item>
  );
}

export const amqpPages: ProtocolPages = {
  view: ([view]) => (view === "amqp" ? { needs: [], page: <Amqp /> } : undefined),
  NavigationItem,
  remedies: {
    "amqp policy set": () => ({ text: "Show the policies", href: "/amqp?kind=policy" }),
  },
};
