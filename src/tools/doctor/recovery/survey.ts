/**
 * What one stopped broker has on its disk. Survivors exchange their surveys as files, and each computes the same plan
 * from them.
 */

import { QuireError } from "../../../base/errors.ts";
import { METADATA_REPLICA_SET, type NodeId, type ReplicaId } from "../../../base/ids.ts";
import type { FoundingRecord } from "../../../core/cluster/formation/cluster-membership.ts";
import { withoutAccessKeys } from "../../../core/cluster/metadata/access.ts";
import type { BrokerInfo } from "../../../core/cluster/view.ts";
import { decodeCheckedJson, encodeCheckedJson } from "../../../core/storage/checked-json.ts";
import type { Config } from "../../../server/config/settings.ts";
import { clientAddressOf, peerAddressOf } from "../check-network.ts";
import type { Copy, FolderContents } from "../folder-contents.ts";

const FORMAT = "quire-survey-1";

export interface Survey {
  readonly broker: BrokerInfo;
  readonly metadataReplicaId: ReplicaId;
  readonly founding: FoundingRecord;
  /** A snapshot of the cluster metadata after the last entry of this broker's log. */
  readonly metadata: string;
  readonly copies: readonly Copy[];
}

/** A copy of a replica set, with the broker that has it. */
export interface PlacedCopy extends Copy {
  readonly nodeId: NodeId;
}

export function surveyOf({ membership, metadata, copies }: FolderContents, config: Config): Survey {
  const { nodeId, incarnation, metadataReplicaId, founding } = membership;
  const broker = {
    nodeId,
    incarnation,
    address: clientAddressOf(config),
    peerAddress: peerAddressOf(config),
    rack: config.rack,
  };
  // A deleted replica set is never needed again, and its files may be half removed.
  const kept = copies.filter(
    ({ replicaSetId, log }) =>
      log !== undefined || replicaSetId === METADATA_REPLICA_SET || !metadata.isDeleted(replicaSetId),
  );
  return { broker, metadataReplicaId, founding, metadata: metadata.snapshot().toString(), copies: kept };
}

/**
 * Returns the survey for other survivors. People copy its file between machines and leave it there, so it has no
 * secrets.
 */
export const sharedSurvey = (survey: Survey): Survey => ({ ...survey, metadata: withoutAccessKeys(survey.metadata) });

export const encodeSurvey = (survey: Survey): Buffer => encodeCheckedJson({ format: FORMAT, ...survey });

/** @throws QuireError INVALID_FIELD */
export function decodeSurvey(bytes: Buffer, path: string): Survey {
  const { format, ...survey } = (decodeCheckedJson(bytes) ?? {}) as { readonly format?: unknown } & Survey;
  if (format === FORMAT) return survey;
  throw new QuireError(
    "INVALID_FIELD",
    `${path} is not a complete survey of this release; run quire doctor survey again, and copy its file unchanged`,
  );
}

/** Whether two surveys show the same disk with the same entries and votes. */
export function isSameDisk(a: Survey, b: Survey): boolean {
  const essentials = ({ broker, founding, copies }: Survey): string =>
    JSON.stringify([
      broker.incarnation,
      founding.clusterId,
      copies.map(({ replicaSetId, replicaId, term, log }) => [replicaSetId, replicaId, term, log?.last]),
    ]);
  return essentials(a) === essentials(b);
}
