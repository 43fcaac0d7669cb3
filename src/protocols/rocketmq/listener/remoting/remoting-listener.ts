import { setMaxListeners } from "node:events";
import { hostOf, portOf } from "../../../../base/address.ts";
import { MIB } from "../../../../base/limits.ts";
import { zeroedBuffer } from "../../../../base/own-buffer.ts";
import type { Listener, ListenerParts, ListenerPort } from "../../../../server/listener/listener.ts";
import { RequestBudget } from "../../../../server/listener/request-budget.ts";
import { stopping } from "../../../../server/listener/socket-server.ts";
import type { RocketmqRouting } from "../../service/rocketmq-routing.ts";
import { LOGIN_MESSAGES } from "../credentials.ts";
import type { RocketmqSettings } from "../edge.ts";
import { Cursors } from "./consume/cursors.ts";
import { MemberNotices } from "./consume/member-notices.ts";
import { StartOffsets } from "./consume/start-offsets.ts";
import type { RemotingEdge } from "./edge.ts";
import { handlers } from "./handlers.ts";
import { hostBytesOf } from "./host-bytes.ts";
import { Reports } from "./reports.ts";
import { Session } from "./session.ts";
import { resolveStoreHost } from "./store-host.ts";

/** Twice the largest frame. */
const STRANGERS_BYTES_MAX = 32 * MIB;

/** Serves the table of handlers on a port, as name server and as broker. */
export function remotingListener(
  { port, sockets, routing, logger, metrics }: ListenerParts & { readonly routing: RocketmqRouting },
  settings: RocketmqSettings,
): Listener {
  const stopped = new AbortController();
  setMaxListeners(0, stopped.signal);
  const edge = createEdge({ routing, logger, metrics, settings, address: port.advertise, stopped: stopped.signal });
  const parts = { edge, handlers, reports: new Reports(edge) };
  const budgets = { budget: sockets.budget, strangersBudget: new RequestBudget(STRANGERS_BYTES_MAX) };
  const listener = sockets.serve(settings.vipChannel ? withVipPort(port) : port, {
    messages: LOGIN_MESSAGES,
    accept: (accepted) => new Session(parts, { ...accepted, ...budgets }).connection,
  });
  return {
    async start() {
      await listener.start();
      resolveStoreHost(edge, routing.clock, (host) => listener.resolve(host));
    },
    async stop(graceMs) {
      await listener.stop(graceMs);
      stopped.abort(stopping());
    },
  };
}

/** Java clients before 4.5.1 send their messages two ports below the one that a route names. */
const withVipPort = (port: ListenerPort): ListenerPort => ({
  ...port,
  alias: { listen: `${hostOf(port.listen)}:${portOf(port.listen) - 2}`, setting: "rocketmq.vipChannel" },
});

/** Adds the state that the handlers of one broker share. */
function createEdge(
  parts: Pick<RemotingEdge, "routing" | "logger" | "metrics" | "settings" | "address" | "stopped">,
): RemotingEdge {
  return {
    ...parts,
    cursors: new Cursors(parts.routing.clock),
    memberNotices: new MemberNotices(parts.routing),
    startOffsets: new StartOffsets(parts.routing),
    storeHost: hostBytesOf(parts.address) ?? zeroedBuffer(8),
  };
}
