import type { TestContext } from "node:test";
import type { Quire } from "../../../src/client/index.ts";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { Findings } from "../../../src/tools/mirror/findings.ts";
import { Mirror } from "../../../src/tools/mirror/mirror.ts";
import { quireSource } from "../../../src/tools/mirror/quire-source.ts";
import { topicChoice } from "../../../src/tools/mirror/topic-choice.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { clusterWithTopic } from "../../testing/support.ts";

export function mirrorOf(context: TestContext, quire: Quire, pattern: string) {
  const lines: string[] = [];
  const mirror = new Mirror({
    source: quireSource({ source: quire, target: quire, stateKinds }),
    target: quire,
    choice: topicChoice({ topics: [pattern], exclude: [], groups: ["*"], prefix: "copy." }),
    followsSettings: true,
    clock: new FakeClock(),
    findings: new Findings((line) => lines.push(line)),
  });
  context.after(() => mirror.stop());
  return { mirror, lines };
}

export async function setUp(context: TestContext, pattern = "numbers") {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const { mirror, lines } = mirrorOf(context, quire, pattern);
  /** Returns all messages so far. */
  const round = async (): Promise<string> => {
    await mirror.followTopics(true);
    await cluster.clock.advance(0);
    await mirror.followGroups();
    return lines.join("\n");
  };
  return { clock: cluster.clock, quire, mirror, topic, copy: quire.topic("copy.numbers"), round };
}
