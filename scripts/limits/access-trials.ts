/** The limits of users, rules and quotas. All are listed, and a hundred are used by a client that logs in. */
import assert from "node:assert/strict";
import { accessLimits } from "../../src/base/limits.ts";
import { connect } from "../../src/client/index.ts";
import type { Cluster } from "../bench/cluster.ts";
import { forEachNumber } from "../bench/scenario.ts";
import { AT_ONCE, samplesOf, type Trials } from "./trial.ts";

/** The benchmark's own client has no credentials, and may do everything. */
const flags = ["--auth-mode=optional", "--auth-allow-plaintext=true"];

/** The clients share one process, in which a hundred at once can miss their time to connect. */
const CLIENTS_AT_ONCE = 10;

const mayWrite = (principal: string, name: string) =>
  ({ principal, operation: "write", resource: "topic", name }) as const;

async function sendAs({ quire, local }: Cluster, user: string, topic: string) {
  const { secret } = await quire.security.createToken({ user });
  await using client = await connect({ brokers: local.addresses, token: secret, allowPlaintext: true });
  await client.topic(topic).send(user);
}

function forSamples(count: number, act: (number: number) => Promise<unknown>): Promise<void> {
  const samples = samplesOf(count);
  return forEachNumber(samples.length, CLIENTS_AT_ONCE, (at) => act(samples[at] ?? 0));
}

export const ACCESS_TRIALS: Trials = {
  users: {
    limit: accessLimits.users,
    flags,
    populate(cluster, count) {
      const { security } = cluster.quire;
      const add = (at: number) => security.createUser(`user-${at}`, { roles: ["writers"] });
      return {
        add,
        async create() {
          await cluster.quire.topic("of-users").create({ partitions: 1 });
          await security.changeRules({ add: [mayWrite("role:writers", "of-users")] });
          await forEachNumber(count, AT_ONCE, add);
        },
        async use() {
          assert.equal((await security.users({ prefix: "user-" })).length, count);
          await forSamples(count, (at) => sendAs(cluster, `user-${at}`, "of-users"));
        },
      };
    },
  },

  rules: {
    limit: accessLimits.rules,
    flags,
    populate(cluster, count) {
      const { security } = cluster.quire;
      const { rulesPerRequest } = accessLimits;
      return {
        add: (at) => security.changeRules({ add: [mayWrite(`user:ruled-${at}`, "of-rules")] }),
        async create() {
          await cluster.quire.topic("of-rules").create({ partitions: 1 });
          await forSamples(count, (at) => security.createUser(`ruled-${at}`));
          const rules = Array.from({ length: count }, (_, at) => mayWrite(`user:ruled-${at}`, "of-rules"));
          for (let from = 0; from < count; from += rulesPerRequest)
            await security.changeRules({ add: rules.slice(from, from + rulesPerRequest) });
        },
        async use() {
          assert.equal((await security.rules()).filter(({ name }) => name === "of-rules").length, count);
          await forSamples(count, (at) => sendAs(cluster, `ruled-${at}`, "of-rules"));
          await assert.rejects(sendAs(cluster, `ruled-${count - 1}`, "other"), { reason: "PERMISSION_DENIED" });
        },
      };
    },
  },

  quotas: {
    limit: accessLimits.quotas,
    flags,
    populate(cluster, count) {
      const { security } = cluster.quire;
      const add = (at: number) => security.setQuota({ user: `limited-${at}`, recordsInPerSecond: 100 });
      return {
        add,
        async create() {
          await cluster.quire.topic("of-quotas").create({ partitions: 1 });
          await security.changeRules({ add: [mayWrite("role:limited", "of-quotas")] });
          await forSamples(count, (at) => security.createUser(`limited-${at}`, { roles: ["limited"] }));
          await forEachNumber(count, AT_ONCE, add);
        },
        async use() {
          assert.equal((await security.quotas()).length, count);
          await forSamples(count, (at) => sendAs(cluster, `limited-${at}`, "of-quotas"));
        },
      };
    },
  },
};
