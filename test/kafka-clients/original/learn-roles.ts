import { ErrorCode } from "../../../src/protocols/kafka/protocol/error-codes.ts";
import type { Answer, Call } from "./brokers.ts";

/** Keeps from an answer what a client would use in its next requests. */
export function learnRoles(roles: Map<string, unknown>, call: Call, answer: Answer): void {
  const { api, version, client } = call;
  const request: Answer = call.request;
  const learn = (name: string, value: unknown): void => void roles.set(`${client}.${name}`, value);
  if (api === "CreateAcls") roles.set("hasAcls", true);
  if (api === "JoinGroup" && answer.errorCode === ErrorCode.MEMBER_ID_REQUIRED) learn("member", answer.memberId);
  if (
    api === "JoinGroup" &&
    answer.errorCode === ErrorCode.UNKNOWN_MEMBER_ID &&
    request.memberId === roles.get(`${client}.member`)
  )
    roles.delete(`${client}.member`);
  if (api === "Produce") learnSequence(roles, call, answer);
  if (answer.errorCode !== 0) return;
  if (api === "InitProducerId" || (api === "EndTxn" && version >= 5)) {
    learn("id", answer.producerId);
    learn("epoch", answer.producerEpoch);
    for (const name of roles.keys()) if (name.startsWith(`${client}.sequence`)) roles.delete(name);
  } else if (api === "JoinGroup") {
    learn("member", answer.memberId);
    learn("generation", answer.generationId);
    if (answer.leader === answer.memberId) {
      const assignmentOf = ({ memberId, metadata }: Answer): object => ({ memberId, assignment: metadata });
      roles.set("leader", client);
      learn("assignments", answer.members.map(assignmentOf));
    } else roles.delete(`${client}.assignments`);
  } else if (api === "ConsumerGroupHeartbeat" || api === "ShareGroupHeartbeat") {
    learn("member", answer.memberId ?? request.memberId);
    learn("generation", answer.memberEpoch);
    if (answer.assignment) learn("owned", answer.assignment.topicPartitions);
  } else if (api === "ShareFetch" || api === "ShareAcknowledge") learn("session", request.shareSessionEpoch + 1);
}

function learnSequence(roles: Map<string, unknown>, { client, request }: Call, answer: Answer): void {
  const { index, records } = (request as Answer).topicData[0]?.partitionData[0] ?? {};
  if (answer.responses?.[0]?.partitionResponses[0]?.errorCode !== 0 || records.readBigInt64BE(43) < 0n) return;
  const role = `${client}.sequence${index}`;
  roles.set(role, Math.max(Number(roles.get(role) ?? 0), records.readInt32BE(53) + records.readInt32BE(57)));
}
