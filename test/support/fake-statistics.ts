import type {
  GetClusterStatisticsResponse,
  GroupStatisticsMessage,
  ListGroupStatisticsRequest,
  ListTopicStatisticsRequest,
  QueueStatisticsMessage,
  TopicStatisticsMessage,
} from "../../src/wire/generated/messages.ts";
import type { Init } from "../../src/wire/messages/messages.ts";
import type { Handlers } from "../../src/wire/method.ts";
import type { statisticsService } from "../../src/wire/services.ts";
import { answerUnary } from "./answer-unary.ts";

/** The statistics that all fake brokers report. Lists are returned in the given order. */
export class FakeStatistics {
  cluster: Init<GetClusterStatisticsResponse> = {};
  topics: readonly Init<TopicStatisticsMessage>[] = [];
  groups: readonly Init<GroupStatisticsMessage>[] = [];
  queues: readonly Init<QueueStatisticsMessage>[] = [];

  handlers(): Pick<
    Handlers<typeof statisticsService>,
    "GetClusterStatistics" | "ListTopicStatistics" | "ListGroupStatistics" | "ListQueueStatistics"
  > {
    return {
      GetClusterStatistics: answerUnary(() => this.cluster),
      ListTopicStatistics: answerUnary(({ contains, pageSize }: ListTopicStatisticsRequest) => {
        const selected = this.topics.filter(({ topic = "" }) => topic.includes(contains));
        return { topics: selected.slice(0, pageSize), total: selected.length };
      }),
      ListGroupStatistics: answerUnary(({ contains, pageSize, withKafka }: ListGroupStatisticsRequest) => {
        const selected = this.groups.filter(
          ({ group = "", kafka }) => group.includes(contains) && (withKafka || kafka !== true),
        );
        return { groups: selected.slice(0, pageSize), total: selected.length };
      }),
      ListQueueStatistics: answerUnary(() => ({ queues: this.queues, total: this.queues.length })),
    };
  }
}
