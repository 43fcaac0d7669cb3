import type { LogIndex, NodeId, Term } from "../../../base/ids.ts";
import type { Member } from "../../replica/replica-ports.ts";
import type { MetadataLeader } from "./metadata-leader.ts";

export interface QuorumMember {
  readonly nodeId: NodeId;
  /** The last entry on the member's disk; undefined if the controller does not know it. */
  readonly match: LogIndex | undefined;
}

/** The replicas of the cluster metadata. */
export interface MetadataQuorum {
  readonly leader: NodeId;
  readonly term: Term;
  readonly commitIndex: LogIndex;
  /** While the voters change, both the old and the new ones. */
  readonly voters: readonly QuorumMember[];
  readonly learners: readonly QuorumMember[];
}

export interface QuorumAdmin {
  /** Only a controller that a quorum has just confirmed answers. */
  describeQuorum(): Promise<MetadataQuorum>;
}

export const quorumAdmin = (leader: MetadataLeader, self: NodeId): QuorumAdmin => ({
  async describeQuorum() {
    await leader.check().readIndex();
    const replica = leader.check();
    const { voters, incoming, learners } = replica.configuration;
    const joining =
      incoming?.voters.filter(({ replicaId }) => voters.every((voter) => voter.replicaId !== replicaId)) ?? [];
    const describe = ({ nodeId, replicaId }: Member): QuorumMember => ({ nodeId, match: replica.matchOf(replicaId) });
    const { term, commitIndex } = replica;
    return {
      leader: self,
      term,
      commitIndex,
      voters: [...voters, ...joining].map(describe),
      learners: learners.map(describe),
    };
  },
});
