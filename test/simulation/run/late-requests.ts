import { QuireError } from "../../../src/client/index.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { SimNetwork } from "../../../src/testing/network/sim-network.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { groupService } from "../../../src/wire/services.ts";
import { fromStatus } from "../../../src/wire/status.ts";
import type { GroupObserver } from "./group-observer.ts";
import type { GroupPlan } from "./group-plan.ts";
import type { ClientLife } from "./sim-client.ts";

export interface LateRequestsOptions {
  readonly network: SimNetwork;
  readonly brokers: readonly string[];
  readonly group: GroupPlan;
  readonly random: RandomStream;
  readonly observer: GroupObserver;
}

const CALL_TIMEOUT_MS = 5_000;
const BEYOND_RECORDS = 1_000_000;

/**
 * Sends requests of members again, long after their generation may have ended. Some commit an offset beyond the
 * records, which brokers must refuse.
 */
export async function sendLateRequests(
  life: ClientLife,
  { network, brokers, group, random, observer }: LateRequestsOptions,
): Promise<void> {
  const { dial } = network.portsOf(life.process);
  while (life.isOn()) {
    await life.pause(random.between(0, 2 * group.lateRequestMs));
    const processed = random.pick(observer.processed.of(group.name));
    if (processed === undefined || !life.isOn()) continue;
    const { memberId, generation, topic, partition, nextOffset } = processed;
    const isBeyondRecords = random.oneIn(5);
    const offset = isBeyondRecords ? nextOffset + BEYOND_RECORDS : random.below(nextOffset + 1);
    const channel = dial(random.pick(brokers) ?? "", {});
    try {
      const deadline = life.process.clock.wallMs() + CALL_TIMEOUT_MS;
      await channel.ready(deadline);
      const commits = [{ topic, partition, generation, offset }];
      if (random.oneIn(4))
        await callUnary(
          channel,
          groupService.FetchOffsets,
          { group: group.name, memberId, fetches: commits },
          { deadline },
        );
      else {
        const [answer] = (
          await callUnary(channel, groupService.CommitOffsets, { group: group.name, memberId, commits }, { deadline })
        ).answers;
        if (isBeyondRecords && answer !== undefined && answer.error === null)
          observer.report(`${topic}/${partition}`, {
            invariant: "a commit beyond the records is refused",
            expected: "an error",
            actual: `an acknowledgement of offset ${offset}`,
          });
        else if (answer?.error != null) fromStatus(answer.error);
      }
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
    }
    channel.close();
  }
}
