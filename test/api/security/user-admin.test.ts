import assert from "node:assert/strict";
import { test } from "node:test";
import type { AccessCommand } from "../../../src/core/cluster/access-info.ts";
import type { CallStep } from "../../../src/server/listener/grpc/active-call.ts";
import { refusal } from "../../support/refusals.ts";
import { startEdge } from "../edge-fixture.ts";

const asAlice: CallStep = (call) => {
  call.context = { ...call.context, caller: { ...call.context.caller, principal: "alice", credential: "certificate" } };
};

test("a user's change of its own password does not undo a reset or a deletion that happens during the call", async (context) => {
  const { view, stubs } = await startEdge(context, { login: asAlice });
  const { access } = view;
  const setOwn = (): Promise<unknown> =>
    stubs.ask("SecurityService.SetUser", { name: "alice", password: "her own choice" });
  // The first call creates the user, like an administrator's.
  await setOwn();
  await setOwn();
  const interruptions: AccessCommand[] = [
    { kind: "set-user", user: "alice", password: null },
    { kind: "delete-user", user: "alice" },
  ];
  for (const interruption of interruptions) {
    access.newestAccessVersion = async () => access.apply(interruption).version;
    await refusal("CONFLICT", setOwn);
    assert.equal(access.user("alice")?.password, undefined);
  }
});
