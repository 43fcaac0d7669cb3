import type { Topology } from "../topology-port.ts";
import { bind, declareExchange, deleteExchange, inspectExchange, unbind } from "./exchange-requests.ts";
import { KnownTopology } from "./known-topology.ts";
import { declareQueue, deleteQueue, inspectQueue, useQueue } from "./queue-requests.ts";
import { changeVhost, createVhost, deletePolicy, deleteVhost, setPolicy } from "./vhost-requests.ts";

/** Adds the requests to this broker's view. */
export class LocalTopology extends KnownTopology implements Topology {
  readonly createVhost: Topology["createVhost"] = (vhost, by, settings) => createVhost(this, vhost, by, settings);
  readonly changeVhost: Topology["changeVhost"] = (vhost, details, by) => changeVhost(this, vhost, details, by);
  readonly deleteVhost: Topology["deleteVhost"] = (vhost, by) => deleteVhost(this, vhost, by);
  readonly setPolicy: Topology["setPolicy"] = (policy, by) => setPolicy(this, policy, by);
  readonly deletePolicy: Topology["deletePolicy"] = (at, by) => deletePolicy(this, at, by);
  readonly declareExchange: Topology["declareExchange"] = (spec, by) => declareExchange(this, spec, by);
  readonly inspectExchange: Topology["inspectExchange"] = (at, by) => inspectExchange(this, at, by);
  readonly deleteExchange: Topology["deleteExchange"] = (at, options, by) => deleteExchange(this, at, options, by);
  readonly bind: Topology["bind"] = (binding, by) => bind(this, binding, by);
  readonly unbind: Topology["unbind"] = (binding, by) => unbind(this, binding, by);
  readonly declareQueue: Topology["declareQueue"] = (spec, by) => declareQueue(this, spec, by);
  readonly attachQueue: Topology["attachQueue"] = (spec, existing, by) => declareQueue(this, spec, by, existing);
  readonly inspectQueue: Topology["inspectQueue"] = (at, by) => inspectQueue(this, at, by);
  readonly useQueue: Topology["useQueue"] = (at, use, by) => useQueue(this, at, use, by);
  readonly deleteQueue: Topology["deleteQueue"] = (at, options, by) => deleteQueue(this, at, options, by);
}
