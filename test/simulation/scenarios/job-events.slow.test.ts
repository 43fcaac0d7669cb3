import assert from "node:assert/strict";
import { test } from "node:test";
import { GROUP, Scenario } from "./scenario.ts";

test("the events of a job are in order although each attempt is so short that its lease and its result share an entry", () =>
  Scenario.run(async (_, { topic }) => {
    const failOnce = (_value: number, { attempt }: { attempt: number }): void => {
      if (attempt === 1) throw new Error("once");
    };
    await topic.work(GROUP, failOnce);
    const events = await topic.queue(GROUP).events();
    await topic.send(0);

    const seen: string[] = [];
    for await (const { kind, attempt } of events) if (seen.push(`${kind} ${attempt}`) === 6) break;

    assert.deepEqual(seen, ["waiting 0", "started 1", "failed 1", "waiting 1", "started 2", "done 2"]);
  }));
