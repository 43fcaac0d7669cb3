import type { Random } from "../../../../base/ports.ts";
import type { Claim } from "../../../../base/topics/stored-topics.ts";
import type { StoreMetadata } from "../../../cluster/store-info.ts";
import type { Replica } from "../../../replica/replica-ports.ts";
import { namesIn } from "../objects/list-names.ts";
import type { FolderPlace, TierStore } from "../tiers-port.ts";
import type { TierServices } from "../upload/tier-services.ts";

/**
 * A listing of the claims allows changes for this long after its request. It is no setting, because all clusters must
 * agree on it.
 */
export const LEASE_MS = 10_000;

/**
 * The cluster id in a claim that nobody holds. Such a claim ends the one before it, which two copies of a cluster have
 * used.
 */
export const DISPUTED = "copy";

export interface OwnerServices extends Pick<TierServices, "store" | "settings" | "view" | "clock" | "logger"> {
  readonly metadata: StoreMetadata;
  /** The ids that this cluster had before recoveries. */
  readonly formerIds: readonly string[];
  readonly place?: FolderPlace | undefined;
  readonly random: Random;
  readonly replicaOf: (id: Replica["replicaSetId"]) => Replica | undefined;
}

export const claimKey = ({ generation, clusterId, token }: Claim): string =>
  `claims/${generation}_${clusterId}_${token}`;

/** Ends the claims of a generation, and returns the advice for the operator. */
export async function endClaim(store: TierStore, generation: number): Promise<string> {
  const advice = refusalOf({ kind: "foreign", clusterId: DISPUTED });
  await store.put(
    claimKey({ generation: generation + 1, clusterId: DISPUTED, token: "0" }),
    Buffer.from(`${advice}\n`),
  );
  return advice;
}

const MOVED = "moved.";
export const movedKey = (token: string): string => `claims/${MOVED}${token}`;

export interface ListedClaim extends Claim {
  /** Whether a broker has brought the claim to another place. */
  readonly hasMoved: boolean;
}

/** Returns the newest first. */
export async function listClaims(store: TierStore): Promise<ListedClaim[]> {
  const names = await namesIn(store, "claims");
  const claims = names.flatMap((name) => {
    const [, generation, clusterId = "", token] = /^(\d{1,15})_([\w-]+)_([\da-f-]+)$/.exec(name) ?? [];
    return token === undefined
      ? []
      : { generation: Number(generation), clusterId, token, hasMoved: names.includes(MOVED + token) };
  });
  return claims.sort((a, b) => b.generation - a.generation);
}

export type Standing =
  /** After a move, the owner writes, and deletes nothing. */
  | { readonly kind: "owner"; readonly generation: number; readonly hasMoved: boolean }
  /** The controller may claim the store without an operator. */
  | { readonly kind: "unclaimed" }
  | { readonly kind: "elsewhere" }
  | { readonly kind: "foreign"; readonly clusterId: string };

/** Compares the claims in a store with the one in the cluster metadata. */
export function standingOf(
  listed: readonly ListedClaim[],
  noted: Claim | undefined,
  { view, formerIds }: OwnerServices,
): Standing {
  if (noted !== undefined && !listed.some(({ token }) => token === noted.token)) return { kind: "elsewhere" };
  const inherited = listed.find(({ clusterId }) => formerIds.includes(clusterId))?.generation ?? 0;
  // A rival of the noted generation has lost, and has only failed to withdraw.
  const newer = listed.filter(({ generation }) => generation > (noted?.generation ?? 0) && generation >= inherited);
  const rival = newer.find(({ clusterId }) => clusterId !== view.clusterId && !formerIds.includes(clusterId));
  if (rival !== undefined) return { kind: "foreign", clusterId: rival.clusterId };
  if (noted?.clusterId !== view.clusterId) return { kind: "unclaimed" };
  return {
    kind: "owner",
    generation: noted.generation,
    hasMoved: listed.some(({ token, hasMoved }) => hasMoved && token === noted.token),
  };
}

export function refusalOf(standing: Exclude<Standing, { kind: "owner" }>): string {
  const takeOver = "run quire restore --attach --take-over";
  if (standing.kind === "unclaimed")
    return (
      "the controller has not claimed the store yet; " +
      "check that all brokers have the same tiering.store, and may write there"
    );
  if (standing.kind === "foreign" && standing.clusterId === DISPUTED) {
    return (
      "a copy or an older state of this cluster's data folders has used the store; " +
      `stop all copies but one, delete there the topics that are behind the store, and ${takeOver}`
    );
  }
  if (standing.kind === "foreign") {
    return (
      `the store belongs to cluster ${standing.clusterId}; ` +
      `give each cluster its own tiering.store, or, if that cluster is lost, ${takeOver}`
    );
  }
  return (
    "the store of this broker lacks the cluster's claim; give all brokers the same tiering.store, " +
    `and share it if it is a folder, or, if the former store is lost, ${takeOver}`
  );
}
