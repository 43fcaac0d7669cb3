import { silentLogger } from "../../src/base/ports.ts";
import { systemRandom } from "../../src/base/system-ports.ts";
import type { DataPlaneOptions } from "../../src/core/broker/data-plane.ts";
import type { QueueOptions } from "../../src/core/broker/queues/queue-services.ts";
import type { TransactionOptions } from "../../src/core/broker/transactions/transaction-services.ts";
import { Queues } from "../../src/core/cluster/metadata/queues.ts";
import type { QueuesAdmin } from "../../src/core/cluster/queue-info.ts";
import { installedModules } from "../../src/installed/state.ts";
import { recordCodec } from "../../src/node/record-codec.ts";
import type { OpenWorkChannel } from "../../src/server/routing/streams/work/work-channel.ts";

const none = new Queues();
const unused = (): never => {
  throw new Error("this test has no queue groups");
};

/** The options of a data plane in a cluster without queue groups and transactions. */
export const noQueues: Omit<QueueOptions, "view" | "clock" | "scheduler" | "time" | "metrics"> &
  TransactionOptions &
  Pick<DataPlaneOptions, "modules" | "queuePolicies"> = {
  modules: installedModules,
  isDeleted: () => false,
  askLeaders: () => [],
  queues: () => none,
  queuePolicies: {},
  queueCluster: unused,
  records: recordCodec,
  random: systemRandom,
  logger: silentLogger,
};

export const noQueuesAdmin: QueuesAdmin = {
  changeQueues: unused,
  controllerLeadership: unused,
  confirmController: unused,
};

export const noWorkChannel: OpenWorkChannel = () => {
  throw new Error("this test has no queue groups");
};
