import { randomBytes } from "node:crypto";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { AccessRule } from "../../src/base/access.js";
import { LocalAccess } from "../../src/cluster/local-access.js";
import { Access } from "../../src/cluster/metadata/access.js";
import { newToken } from "../../src/security/logins/api-token.js";
import { verifiersFor } from "../../src/security/logins/password-verifiers.js";
import { UserPermissions } from "../../src/security/user-permissions.js";
import { printFigure } from "./figures.js";

const COUNT = 10_000;
const DECISIONS = 100_000;

/** Measures the memory of 10,000 users with a password, a token and a role each, and of 10,000 rules. All rules apply to one user, which is the slowest case. */
export async function measureManyUsers(): Promise<void> {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const usedBytes = (): number => {
    collect();
    return process.memoryUsage().heapUsed;
  };
  const { sha256, sha512 } = await verifiersFor({ password: randomBytes(16).toString("hex"), present: undefined, isRotation: false, address: "" });
  const before = usedBytes();
  const access = new Access();
  // A broker parses each command, so no two users share a string.
  const parsed = <Command>(command: Command): Command => JSON.parse(JSON.stringify(command));
  for (let at = 0; at < COUNT; at++) {
    const user = `service-${at}`;
    const { id, hash } = newToken();
    const rule: AccessRule = { principal: "role:services", deny: false, operation: "read", resource: "topic", name: `team-${at}${at % 2 === 0 ? ".*" : ""}` };
    access.commands["set-user"](parsed({ kind: "set-user", user, roles: ["services"], password: { sha256, sha512 } }), { acceptedTimeMs: 0 });
    access.commands["create-token"](parsed({ kind: "create-token", user, id, hash, description: "", lifetimeMs: 0 }), { acceptedTimeMs: 0 });
    access.commands["change-rules"](parsed({ kind: "change-rules", add: [rule], remove: [] }));
  }
  const view = new LocalAccess({ state: { sections: { access } }, watch: () => {} });
  const { signal } = new AbortController();
  const decide = (at: number): boolean => {
    const permissions = new UserPermissions({ access: view, caller: { principal: `service-${at % COUNT}`, address: "" }, signal, denied: () => {} });
    return permissions.allows({ operation: "read", resource: "topic", name: `team-${at % COUNT}.orders` });
  };
  const firstMs = timeOf(() => decide(0));
  printFigure("10,000 users and 10,000 rules: heap", `${((usedBytes() - before) / 1e6).toFixed(1)} MB`);
  const allMs = timeOf(() => Array.from({ length: DECISIONS }, (_, at) => decide(at)));
  printFigure("a decision; the first one after a change, which makes the index", `${((1_000 * allMs) / DECISIONS).toFixed(1)} µs; ${firstMs.toFixed(1)} ms`);
}

function timeOf(run: () => unknown): number {
  const beganMs = performance.now();
  run();
  return performance.now() - beganMs;
}
