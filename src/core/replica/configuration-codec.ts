/**
 * Converts configurations to bytes and back, for `configuration` entries and for messages between brokers. The format
 * is JSON, because configurations are rare and people read them.
 */
import { QuireError } from "../../base/errors.ts";
import { nodeId, replicaId } from "../../base/ids.ts";
import { quorumProblem } from "../../base/topics/quorum-settings.ts";
import type { Configuration, Member, QuorumSet } from "../consensus/types.ts";

type MemberJson = readonly [replica: number, node: number];
interface QuorumSetJson {
  readonly voters: readonly MemberJson[];
  readonly w: number;
  readonly r: number;
}
interface ConfigurationJson extends QuorumSetJson {
  readonly v: 1;
  readonly learners: readonly MemberJson[];
  readonly incoming?: QuorumSetJson;
  readonly basis?: number;
}

const memberToJson = (member: Member): MemberJson => [member.replicaId, member.nodeId];
const isId = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) > 0;

function membersFromJson(json: unknown): readonly Member[] {
  if (!Array.isArray(json)) throw new QuireError("LOG_CORRUPT", "a configuration entry lacks a list of members");
  return json.map((member: unknown) => {
    const [replica, node] = Array.isArray(member) ? (member as unknown[]) : [];
    if (isId(replica) && isId(node)) return { replicaId: replicaId(replica), nodeId: nodeId(node) };
    throw new QuireError("LOG_CORRUPT", "a configuration entry names a member without a replica id and a node id");
  });
}

const setToJson = (set: QuorumSet): QuorumSetJson => ({ voters: set.voters.map(memberToJson), w: set.w, r: set.r });

/**
 * Converts and checks a set of voters. The set is empty if it comes from a replica that does not know the voters yet.
 * Otherwise, its quorums must be valid.
 */
function setFromJson(json: QuorumSetJson): QuorumSet {
  const voters = membersFromJson(json.voters);
  if (typeof json.w !== "number" || typeof json.r !== "number")
    throw new QuireError("LOG_CORRUPT", "a configuration entry lacks the size of a quorum");
  const problem = voters.length === 0 ? undefined : quorumProblem({ n: voters.length, w: json.w, r: json.r });
  if (problem !== undefined) throw new QuireError("LOG_CORRUPT", `a configuration entry is unsafe: ${problem}`);
  return { voters, w: json.w, r: json.r };
}

export function encodeConfiguration(configuration: Configuration): Buffer {
  const json: ConfigurationJson = {
    v: 1,
    ...setToJson(configuration),
    learners: configuration.learners.map(memberToJson),
    ...(configuration.incoming && { incoming: setToJson(configuration.incoming) }),
    ...(configuration.basis !== undefined && { basis: configuration.basis }),
  };
  return Buffer.from(JSON.stringify(json));
}

/**
 * @throws QuireError LOG_CORRUPT if the bytes are not a valid configuration, or have a version that this build does not
 *   know
 */
export function decodeConfiguration(body: Buffer): Configuration {
  let json: ConfigurationJson;
  try {
    json = JSON.parse(body.toString()) as ConfigurationJson;
  } catch (cause) {
    throw new QuireError("LOG_CORRUPT", "a configuration entry is not readable", { cause });
  }
  if (json?.v !== 1) {
    throw new QuireError(
      "LOG_CORRUPT",
      `a configuration entry has version ${typeof json?.v === "number" ? json.v : "none"}; this build reads version 1`,
    );
  }
  const { basis } = json;
  if (basis !== undefined && !Number.isSafeInteger(basis))
    throw new QuireError("LOG_CORRUPT", "a configuration entry has a basis that is not a whole number");
  return {
    ...setFromJson(json),
    learners: membersFromJson(json.learners),
    ...(json.incoming && { incoming: setFromJson(json.incoming) }),
    ...(basis !== undefined && { basis }),
  };
}
