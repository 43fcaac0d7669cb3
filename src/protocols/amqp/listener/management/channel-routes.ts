import { filterInTurns, mapInTurns } from "../../../../base/scheduler/long-lists.ts";
import { shown } from "../../../../base/shown.ts";
import { onVhost } from "../../model/amqp-permissions.ts";
import type { ListedChannel } from "../../service/listed-channels.ts";
import { channelDetails, existingConnection } from "./connection-routes.ts";
import { type Answer, notFound } from "./http-problem.ts";
import { listedByName, withColumns } from "./list-query.ts";
import { type ApiRequest, DESCRIBE_CLUSTER, laneOf, may, type Routes } from "./route.ts";

export const channelRoutes: Routes = {
  "GET channels": (request) => listChannels(request, () => true),
  "GET vhosts/:vhost/channels": (request) => listChannels(request, () => true),
  async "GET connections/:name/channels"(request) {
    const { nodeId, address } = await existingConnection(request);
    return await listChannels(request, (channel) => channel.nodeId === nodeId && channel.address === address);
  },
  async "GET channels/:name"(request) {
    const { name } = request.at;
    const [channel] = await visibleChannels(request, (each) => channelDetails(each).name === name);
    if (channel === undefined) throw notFound(`no channel ${shown(name)}`);
    return withColumns(channelJson(channel), request.query);
  },
};

type Selection = (channel: ListedChannel) => boolean;

const listChannels = async (request: ApiRequest, matches: Selection): Promise<Answer> =>
  await listedByName(await mapInTurns(laneOf(request), await visibleChannels(request, matches), channelJson), request);

async function visibleChannels(request: ApiRequest, matches: Selection): Promise<ListedChannel[]> {
  const { routing, vhost, call } = request;
  await call.require([DESCRIBE_CLUSTER]);
  const all = await routing.amqp.temporary.listChannels(vhost, call);
  return await filterInTurns(
    laneOf(request),
    all,
    (channel) => matches(channel) && may(request, onVhost("describe", channel.vhost)),
  );
}

function channelJson(channel: ListedChannel) {
  const { name, number, node, user, connection_name: connection, peer_host, peer_port } = channelDetails(channel);
  return {
    name,
    number,
    node,
    user,
    vhost: channel.vhost,
    state: "running",
    confirm: channel.confirms,
    transactional: channel.isTransactional,
    consumer_count: channel.consumers,
    prefetch_count: channel.prefetch,
    global_prefetch_count: channel.sharedPrefetch,
    messages_unacknowledged: channel.unacknowledged,
    messages_unconfirmed: channel.unconfirmed,
    connection_details: { name: connection, peer_host, peer_port },
  };
}
