/** Decides how long a broker counts as absent. The functions are pure. */
import type { NodeId } from "../../../base/ids.ts";
import { machineOf } from "../failure-domains.ts";
import type { BrokerInfo, ClusterView } from "../view.ts";
import type { Obstacle } from "./absence.ts";
import { drained, noAnswer, reachable, severalMachines } from "./obstacles.ts";

/** A broker's last link to another one. */
export interface Contact {
  readonly nodeId: NodeId;
  readonly isLinked: boolean;
  /** The time since the link went down; 0 while it is up. */
  readonly agoMs: number;
}

/** The answers of the brokers that the controller reaches, including its own. */
export interface Testimony {
  /** By witness. A witness leaves out the brokers to which it has had no link since its start. */
  readonly contacts: ReadonlyMap<NodeId, readonly Contact[]>;
  readonly silent: readonly NodeId[];
}

export interface Count {
  readonly countedMs: number;
  /** Present while the count stands still or stays at zero. No move starts then. */
  readonly obstacle: Obstacle | undefined;
}

interface Evidence extends Testimony {
  /** All brokers that the controller does not reach. */
  readonly down: readonly BrokerInfo[];
  /** The count in the metadata. */
  readonly notedMs: number;
  /** The time since this controller last found no obstacle; 0 if its last check found one, or if it had none. */
  readonly elapsedMs: number;
}

export const downBrokers = (view: Pick<ClusterView, "brokers" | "isAlive">): BrokerInfo[] =>
  view.brokers().filter(({ nodeId }) => !view.isAlive(nodeId));

/**
 * Continues the count of a broker's absence. The count never exceeds the time since any witness last had a link to the
 * broker, so a return that no controller has seen restarts it too.
 *
 * The count stands still while a witness does not answer, or while the controller's own links show several machines as
 * down. A broker that the controller cannot ask may be the one that reaches the absent broker. The last machine to
 * return from a larger outage is therefore not rebuilt at once.
 */
export function countAbsence(broker: BrokerInfo, { down, contacts, silent, notedMs, elapsedMs }: Evidence): Count {
  const { nodeId, state } = broker;
  if (state === "drained") return { countedMs: 0, obstacle: drained(nodeId) };
  let limitMs = Number.POSITIVE_INFINITY;
  for (const [witness, list] of contacts) {
    const contact = list.find((one) => one.nodeId === nodeId);
    if (contact?.isLinked === true) return { countedMs: 0, obstacle: reachable(nodeId, witness) };
    limitMs = Math.min(limitMs, contact?.agoMs ?? limitMs);
  }
  const others = down.filter((other) => machineOf(other) !== machineOf(broker)).map((other) => other.nodeId);
  const obstacle = others.length > 0 ? severalMachines(others) : silent.length > 0 ? noAnswer(silent) : undefined;
  const countedMs = notedMs + (obstacle === undefined ? elapsedMs : 0);
  return { countedMs: Math.floor(Math.min(limitMs, countedMs)), obstacle };
}
