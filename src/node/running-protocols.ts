import { assert } from "../base/assert.ts";
import type { Host, Protocol, RunningProtocol } from "../protocols/protocol.ts";
import type { BrokerContext } from "./broker-context.ts";
import { recordCodec } from "./record-codec.ts";
import { release } from "./release.ts";
import { topicDefaultsOf } from "./topic-defaults.ts";

/** The protocols of one broker. The constructor starts them. */
export class RunningProtocols {
  readonly all: readonly RunningProtocol[];
  readonly #names: readonly string[];

  constructor(installed: readonly Protocol[], host: Host) {
    this.all = installed.map((protocol) => protocol.start(host));
    this.#names = installed.map(({ name }) => name);
    for (const protocol of this.all) protocol.meet?.({ joinExchange: this.only("joinExchange") });
  }

  /** Returns a member that at most one protocol has. */
  only<Key extends "kafkaGroups" | "servedQueues" | "joinExchange">(key: Key): RunningProtocol[Key] | undefined {
    const found = this.all.filter((protocol) => protocol[key] !== undefined);
    assert(found.length <= 1, "only one protocol has the member");
    return found[0]?.[key];
  }

  named(name: string): RunningProtocol {
    const running = this.all[this.#names.indexOf(name)];
    assert(running !== undefined, "the protocol is installed");
    return running;
  }
}

export function startProtocols(
  { config, logger, metrics }: BrokerContext,
  protocols: readonly Protocol[],
  parts: Pick<Host, "routing" | "replicas" | "leaderServices" | "statistics">,
): RunningProtocols {
  return new RunningProtocols(protocols, {
    ...parts,
    config,
    topicDefaults: topicDefaultsOf(config),
    release,
    records: recordCodec,
    logger,
    metrics,
  });
}
