import type { Answer, Command } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import type { HandlerRow, Peer, RemotingEdge } from "../../../../../src/protocols/rocketmq/listener/remoting/edge.ts";
import { handlers as served } from "../../../../../src/protocols/rocketmq/listener/remoting/handlers.ts";
import { Reports } from "../../../../../src/protocols/rocketmq/listener/remoting/reports.ts";
import { Session } from "../../../../../src/protocols/rocketmq/listener/remoting/session.ts";
import type { ClientGuards } from "../../../../../src/server/listener/client-guards.ts";
import { ClientSession } from "../../../../../src/server/listener/client-session.ts";
import type { ListenerLimits } from "../../../../../src/server/listener/listener-limits.ts";
import { RequestBudget } from "../../../../../src/server/listener/request-budget.ts";
import { SocketServer } from "../../../../../src/server/listener/socket-server.ts";
import type { SessionCall } from "../../../../../src/server/security/session-call.ts";
import { guardsFixture, MESSAGES } from "../../../../server/listener/guards-fixture.ts";
import { TestNetwork } from "../../../../simulation/network/test-network.ts";
import { immediateLane } from "../../../../support/immediate-lane.ts";
import { recordingLogger } from "../../../../support/recording-logger.ts";
import { RemotingClient, type RemotingOptions } from "../../support/remoting-client.ts";

/** The codes of the scene's handlers. All but ECHO wait for the test. */
export const Code = { ECHO: 1, WAIT: 2, POLL: 3, SILENT: 4, SEND_BACK: 36, SEND: 310 } as const;

interface Started {
  readonly command: Command;
  readonly call: SessionCall;
  readonly peer: Peer;
  answer(answer?: Answer): void;
  fail(error: Error): void;
}

/** Sessions on the simulated network, with a clock that the test moves. Default: no authentication. */
export async function connectionScene(
  options: { guards?: Partial<ClientGuards>; limits?: Partial<ListenerLimits> } = {},
) {
  const net = new TestNetwork();
  const { fixture, guards } = guardsFixture(options.guards ?? { logins: undefined });
  const { clock, metrics } = fixture;
  clock.soon = (run) => net.server.process.clock.soon(run);
  const [started, lines]: [Started[], string[]] = [[], []];
  const logger = recordingLogger(lines);
  const handle: HandlerRow["handle"] = (_edge, command, call, peer) =>
    new Promise((resolve, fail) => {
      started.push({ command, call, peer, answer: (answer = {}) => resolve(answer), fail });
    });
  const handlers: Record<number, HandlerRow> = {
    [Code.ECHO]: { name: "Echo", handle: async (_edge, { fields, body }) => ({ fields, body, remark: "é" }) },
    [Code.WAIT]: { name: "Wait", handle },
    [Code.POLL]: { name: "Poll", handle, isLongPoll: true },
    [Code.SILENT]: { name: "Silent", handle, failsSilently: true },
    [Code.SEND]: { ...(served[Code.SEND] as HandlerRow), handle },
    [Code.SEND_BACK]: { ...(served[Code.SEND_BACK] as HandlerRow), handle },
  };
  const sockets = new SocketServer({
    ...{ lane: immediateLane, listenSockets: net.server.ports.listenSockets, tls: undefined, clock, metrics, logger },
    view: { ready: true },
    limits: options.limits ?? {},
    openSession: (session) => new ClientSession(guards, clock, session),
  });
  const edge = { routing: { clock }, logger, metrics } as unknown as RemotingEdge;
  const parts = { edge, handlers, reports: new Reports(edge) };
  const budgets = { budget: sockets.budget, strangersBudget: new RequestBudget(200_000) };
  const listener = sockets.serve(
    { name: "remoting", title: "Remoting", listen: "server:1", advertise: "" },
    { messages: MESSAGES, accept: (accepted) => new Session(parts, { ...accepted, ...budgets }).connection },
  );
  await listener.start();
  return {
    ...{ net, fixture, started, lines, listener, ...budgets },
    connect: (client?: RemotingOptions) => new RemotingClient(net.client.ports.connectSocket("server:1"), client),
    /** Delivers the bytes that are on their way. */
    settle: () => net.pass(2_000),
    async passSeconds(seconds: number): Promise<void> {
      for (let passed = 0; passed < seconds; passed++) {
        clock.advance(1_000);
        await net.pass(10);
      }
    },
    closes: (reason: string) => metrics.count("quire_connections_closed_total", { protocol: "remoting", reason }),
    requests: (method: string, code: string) =>
      metrics.count("quire_rocketmq_remoting_requests_total", { method, code }),
  };
}
