import { countdown, ownCall } from "../base/call-context.ts";
import type { ClientGuards } from "../server/listener/client-guards.ts";
import { ConnectionRegistry } from "../server/listener/connections/connection-registry.ts";
import { changeAccess } from "../server/routing/access.ts";
import type { Routing } from "../server/routing/routing.ts";
import { Authorizer } from "../server/security/authorizer.ts";
import { Logins } from "../server/security/logins/logins.ts";
import { Quotas } from "../server/security/quotas/quotas.ts";
import type { BrokerContext } from "./broker-context.ts";

const SET_USER_MS = 10_000;

export function createClientGuards(context: BrokerContext, routing: Routing): ClientGuards {
  const { config, logger, metrics, audit } = context;
  const exchange = config.shareQuotas ? context.ports.quotaExchange : undefined;
  const { view, accessCatchUp, clock, time, random } = routing;
  // Calls that wait for a quota leave half of the limit on calls to other clients.
  const waitingCallsMax = config.streams.perBrokerMax / 2;
  const quotas = new Quotas({
    access: view.access,
    clock,
    logger: logger.child({ part: "quotas" }),
    metrics,
    waitingCallsMax,
    sharing: exchange && { nodeId: config.nodeId, exchange },
  });
  const catchUp = (): Promise<boolean> => accessCatchUp.run();
  const authorizer = new Authorizer({
    view,
    catchUp,
    administrators: config.auth.administrators,
    audit,
  });
  const lane = routing.scheduler.background("connections");
  const { scheduler, traffic } = routing;
  const connections = new ConnectionRegistry({ nodeId: view.self, clock, lane, random, scheduler, book: traffic.book });
  const guards = {
    isRequired: config.auth.mode === "required",
    allowPlaintext: config.auth.allowPlaintext,
    authorizer,
    quotas,
    audit,
    connections,
  };
  if (config.auth.mode === "off") return { ...guards, logins: undefined };
  const logins = new Logins({
    view,
    catchUp,
    setUser: (command) => changeAccess(routing, command, ownCall(countdown(clock, SET_USER_MS))),
    administrators: config.auth.administrators,
    jwt: config.jwt,
    clock,
    lane,
    time,
    audit,
    metrics,
    logger: logger.child({ part: "logins" }),
  });
  return { ...guards, logins };
}
