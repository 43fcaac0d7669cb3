import { Scheduler } from "../../../src/base/scheduler/scheduler.ts";
import type { ClientGuards } from "../../../src/server/listener/client-guards.ts";
import { ConnectionRegistry } from "../../../src/server/listener/connections/connection-registry.ts";
import type { AuditEvent } from "../../../src/server/security/audit.ts";
import { Authorizer } from "../../../src/server/security/authorizer.ts";
import { Quotas } from "../../../src/server/security/quotas/quotas.ts";
import { immediateLane } from "../../support/immediate-lane.ts";
import { recordingLogger } from "../../support/recording-logger.ts";
import { LoginFixture } from "../security/logins/login-fixture.ts";

export const MESSAGES = { credentialsRequired: "log in first", encryptionRequired: "use TLS" };

/**
 * The guards of a broker that requires logins, on the clock of `LoginFixture`. `catchUps` counts the questions to the
 * controller.
 */
export function guardsFixture(overrides: Partial<ClientGuards> = {}) {
  const fixture = new LoginFixture();
  const { clock, metrics, logins, view } = fixture;
  const { access } = view;
  const audit = (event: AuditEvent): void => void fixture.audited.push(event);
  const counts = { catchUps: 0 };
  const catchUp = async (): Promise<void> => {
    counts.catchUps += 1;
  };
  const scheduler = new Scheduler(clock);
  const guards: ClientGuards = {
    ...{ logins, isRequired: true, allowPlaintext: true, audit },
    authorizer: new Authorizer({
      view: { access, ready: true, self: view.self, controller: view.self },
      catchUp,
      administrators: [],
      audit,
    }),
    quotas: new Quotas({ access, clock, metrics, logger: recordingLogger([]), waitingCallsMax: 10 }),
    connections: new ConnectionRegistry({
      lane: immediateLane,
      scheduler,
      nodeId: 1,
      clock,
      random: { below: () => 0 } as never,
    }),
    ...overrides,
  };
  return { fixture, guards, counts, scheduler };
}
