/** What the data plane, the controller and the routing share about the cluster's object store. */

/** The right of one cluster to change a store. It counts if both the store and the cluster metadata have it. */
export interface Claim {
  /** Rises with every takeover, and with every recovery after a lost quorum. */
  readonly generation: number;
  readonly clusterId: string;
  /** Random, so that no two attempts and no two stores have the same claim. */
  readonly token: string;
}

/** The snapshot from which the first replicas of an attached partition begin. */
export interface Seed {
  readonly index: number;
  readonly term: number;
  readonly nextOffset: number;
  /** Deflated, in base64. */
  readonly state: string;
}

export interface StoreContents {
  /** Empty if no cluster has claimed the store. */
  readonly ownerClusterId: string;
  readonly isOwned: boolean;
  /** Sorted by id. The name is empty if no manifest of the topic is intact. */
  readonly topics: readonly { readonly topicId: string; readonly name: string; readonly createdMs: number }[];
  readonly hasMore: boolean;
}

export interface AttachRequest {
  readonly topicId: string;
  /** Empty for the name in the store. */
  readonly name: string;
  /** 0 for the number of brokers. */
  readonly replicasMax: number;
  /** Replaces the settings in the store. */
  readonly retention?: { readonly retentionMs?: number; readonly retentionBytes?: number };
  readonly readOnly: boolean;
  readonly validateOnly: boolean;
}

export interface AttachedPartition {
  readonly partition: number;
  readonly startOffset: number;
  readonly endOffset: number;
  /** The cluster time of the last stored entry; 0 without any. */
  readonly endMs: number;
  readonly bytes: number;
  /** Says which records are missing, other than the newest ones, and which expire at once. Usually empty. */
  readonly warning: string;
}

export interface AttachResult {
  readonly name: string;
  readonly replicas: number;
  readonly wasPresent: boolean;
  readonly replacesReadOnly: boolean;
  readonly partitions: readonly AttachedPartition[];
}

/** Only the controller answers. `OperationsService` describes the calls. */
export interface StoreAdmin {
  describe(afterTopicId: string): Promise<StoreContents>;
  /** Returns the time for which the former owner may still write. */
  takeOver(): Promise<number>;
  attach(request: AttachRequest): Promise<AttachResult>;
}
