/** Shows the brokers as RabbitMQ's nodes. */

import { shown } from "../../../../base/shown.ts";
import { nodeName } from "../../model/node-name.ts";
import { notFound } from "./http-problem.ts";
import { listedByName, withColumns } from "./list-query.ts";
import { type ApiRequest, DESCRIBE_CLUSTER, type Routes } from "./route.ts";

export const nodeRoutes: Routes = {
  "GET nodes": async (request) => await listedByName(await nodesJson(request), request),
  async "GET nodes/:name"(request) {
    const node = (await nodesJson(request)).find(({ name }) => name === request.at.name);
    if (node === undefined) throw notFound(`the cluster has no node ${shown(request.at.name)}`);
    return withColumns(node, request.query);
  },
};

/** A broker that does not report has no numbers. Quire has no memory alarm, and a cut-off broker does not diverge. */
async function nodesJson({ statistics, call }: ApiRequest) {
  await call.require([DESCRIBE_CLUSTER]);
  const { brokers, connectivity, measuredMs } = (await statistics.cluster()).snapshot;
  return brokers.map(({ info, report }) => ({
    name: nodeName(info.nodeId),
    type: "disc",
    running: connectivity.running.has(info.nodeId),
    being_drained: info.state !== undefined,
    partitions: [],
    ...(report && {
      uptime: Math.max(0, Math.round(measuredMs - report.startedMs)),
      mem_used: report.memoryBytes,
      mem_alarm: false,
      disk_free: report.diskFreeBytes,
      disk_free_alarm: report.refusesRecords,
    }),
  }));
}
