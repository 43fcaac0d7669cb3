import assert from "node:assert/strict";
import type { RuleOptions } from "../../../src/client/index.ts";
import { signedHeaders } from "../../protocols/rocketmq/support/signed-headers.ts";
import { type Kind, RARELY } from "./kind.ts";
import { rocketmqClient } from "./rocketmq.ts";

const PASSWORD = "a password of some length";

interface Note {
  readonly user: string;
  readonly token: string;
  readonly revokedToken: string;
  readonly accessKey?: { readonly id: string; readonly secret: string };
}

/** Users with their secrets, roles, rules and quotas. */
export const access: Kind<Note> = {
  level: 5,
  async prepare({ quire }) {
    for (const name of ["notes", "notes-secret"]) await quire.topic(name).create({ partitions: 1 });
    await quire.security.changeRules({
      add: [{ principal: "role:staff", operation: "all", resource: "topic", name: "notes*" }],
    });
  },
  async write({ quire: { security }, round, level }) {
    const user = level >= 10 ? `Ada:${round}` : `ada-${round}`;
    await security.createUser(user, { password: "the first password", roles: ["staff"] });
    await security.updateUser(user, { password: PASSWORD });
    const denial: RuleOptions = { principal: `user:${user}`, deny: true, operation: "write", resource: "topic" };
    await security.changeRules({ add: ["notes", "notes-secret"].map((name) => ({ ...denial, name })) });
    await security.changeRules({ remove: [{ ...denial, name: "notes" }] });
    if (level >= 11) await security.changeRules({ add: [{ ...denial, operation: "alter-configs", name: "notes" }] });
    await security.setQuota({ user, bytesInPerSecond: 1_000_000 + round });

    const token = await security.createToken({ user, description: "kept" });
    const revoked = await security.createToken({ user });
    await security.deleteToken(revoked.id, { user });
    const note = { user, token: token.secret, revokedToken: revoked.secret };
    if (level < 9) return note;
    const { id, secret } = await security.createToken({ user, accessKey: true });
    return { ...note, accessKey: { id, secret } };
  },
  async check(site, notes) {
    const { quire, connect, isRestored } = site;
    for (const { user, token, revokedToken, accessKey } of notes) {
      // A backup has no secrets.
      if (isRestored) await quire.security.updateUser(user, { password: PASSWORD });
      await using client = await connect({ user, password: PASSWORD });
      await client.topic("notes").send("allowed by the role");
      await assert.rejects(client.topic("notes-secret").send("denied"), { reason: "PERMISSION_DENIED" });
      await assert.rejects(client.topic("events").describe(), { reason: "PERMISSION_DENIED" });
      if (isRestored) continue;

      await using withToken = await connect({ token });
      assert.equal((await withToken.security.caller()).user, user);
      await assert.rejects(connect({ token: revokedToken }), { reason: "CREDENTIALS_REFUSED" });
      if (accessKey === undefined) continue;
      using withKey = rocketmqClient(site, signedHeaders(accessKey, Date.now()));
      assert.equal(await withKey.send("notes", "allowed by the role"), "OK");
      assert.equal(await withKey.send("notes-secret", "denied"), "FORBIDDEN");
    }
  },
};

/** Schedules whose authors are deleted. At level 10 that stops a schedule, and from level 11 on it does not. */
export const authors: Kind<null> = {
  level: 10,
  prepare: ({ quire }) => quire.topic("digests").create({ partitions: 1 }),
  async write({ quire: { security }, connect, round }) {
    const user = `leaver-${round}`;
    await security.createUser(user, { password: PASSWORD });
    await security.changeRules({
      add: [{ principal: `user:${user}`, operation: "all", resource: "topic", name: "digests" }],
    });
    {
      await using leaver = await connect({ user, password: PASSWORD });
      await leaver.topic("digests").schedule(`of-${user}`, "digest", { cron: RARELY });
    }
    await security.deleteUser(user);
    return null;
  },
};
