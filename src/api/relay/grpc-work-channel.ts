import { QuireError } from "../../base/errors.ts";
import { resultBytesOf, takeMessage } from "../../base/queues/job-results.ts";
import { PackedResults } from "../../base/queues/packed-results.ts";
import type { BrokerInfo } from "../../core/cluster/view.ts";
import type {
  NumberedSettlement,
  OpenWorkChannel,
  WorkerIdentity,
  WorkReport,
} from "../../server/routing/streams/work/work-channel.ts";
import type { BrokerStreams } from "../../wire/broker-streams.ts";
import type { WorkResponse } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { OUTCOMES } from "../../wire/messages/queue-messages.ts";
import type { SettlementMessage } from "../../wire/messages/work-messages.ts";
import { queueService } from "../../wire/services.ts";
import { fromStatus } from "../../wire/status.ts";

/** With 1,000 offsets in each, a message stays within the 100,000 that a Work stream accepts. */
const SETTLEMENTS_PER_MESSAGE = 100;

/** Carries the channels of workers as Work streams to the peer addresses of other brokers. */
export function grpcWorkChannels(streams: BrokerStreams<BrokerInfo>): OpenWorkChannel {
  const messagesByBroker = new Map<number, number>();
  return (to, worker, events) => {
    const messagesOfBroker = (): number => messagesByBroker.get(to.nodeId) ?? 0;
    const stream = streams.open(to, queueService.Work, {
      receive(response) {
        messagesByBroker.set(to.nodeId, messagesOfBroker() + 1);
        events.receive(reportOf(response));
      },
      ended: (error) =>
        events.ended(error ?? new QuireError("SHUTTING_DOWN", `broker ${to.nodeId} has ended the work stream`)),
    });
    let open: WorkerIdentity | undefined = worker;
    return {
      messagesOfBroker,
      send({ creditTotal, settlements, ping }) {
        const unsent = settlements.map(settlementMessage);
        stream.send({
          open,
          creditTotal,
          settlements: takeMessage(unsent, SETTLEMENTS_PER_MESSAGE, resultBytesOf),
          ping,
        });
        open = undefined;
        while (unsent.length > 0)
          stream.send({ settlements: takeMessage(unsent, SETTLEMENTS_PER_MESSAGE, resultBytesOf) });
      },
      close: () => stream.cancel(),
    };
  };
}

const settlementMessage = (settlement: NumberedSettlement): Init<SettlementMessage> => ({
  ...settlement,
  outcome: OUTCOMES.indexOf(settlement.outcome),
  results:
    settlement.results && PackedResults.from(settlement.offsets.map((_, at) => settlement.results?.at(at) ?? null)),
});

const reportOf = ({
  reminders,
  leases,
  lost,
  cancelled,
  askedBack,
  results,
  pong,
  waitingPriority = -1,
}: WorkResponse): WorkReport => ({
  reminders,
  leases,
  lost,
  cancelled,
  askedBack,
  results: results.map((result) => ({
    id: result.id,
    outcome: result.error === null ? result : fromStatus(result.error),
  })),
  pong,
  waitingPriority,
});
