/** DescribeUserScramCredentials and AlterUserScramCredentials. */

import { mapInTurns } from "../../../../../base/scheduler/long-lists.ts";
import type { SetUser, StoredPassword } from "../../../../../core/cluster/access-info.ts";
import { changeAccess, newestAccess } from "../../../../../server/routing/access.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import { parametersOf } from "../../../../../server/security/logins/scram.ts";
import { ErrorCode } from "../../../protocol/error-codes.ts";
import type {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from "../../../protocol/generated/alter-user-scram-credentials.ts";
import type {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from "../../../protocol/generated/describe-user-scram-credentials.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { answerEach, checkCount, distinct, need } from "../admin-steps.ts";
import { outcomeOf, refuse, SUCCESS, shortened } from "../refusal.ts";
import { type Alteration, MECHANISMS, verifiersOf } from "./scram-change.ts";

/** A user who may not describe the cluster can ask only about itself. */
export async function describeScramCredentials(
  { routing }: KafkaEdge,
  { users }: DescribeUserScramCredentialsRequest,
  call: KafkaCall,
): Promise<DescribeUserScramCredentialsResponse> {
  const asked = users?.map(({ name }) => name) ?? [];
  checkCount(asked.length, "users");
  try {
    if (asked.length !== 1 || asked[0] !== call.caller.principal) await need(call, "describe", "cluster");
    const access = await newestAccess(routing);
    const names =
      asked.length > 0
        ? asked
        : [...access.users()].flatMap(({ name, password }) => (password === undefined ? [] : name));
    const named = distinct(names, (name) => name);
    const results = await mapInTurns(routing.scheduler.of(call), named, ({ item: user, isRepeated }) => {
      const password = access.user(user)?.password;
      if (isRepeated)
        return {
          user,
          errorCode: ErrorCode.DUPLICATE_RESOURCE,
          errorMessage: "the request names the user more than once",
        };
      if (password === undefined)
        return {
          user,
          errorCode: ErrorCode.RESOURCE_NOT_FOUND,
          errorMessage: "the user does not exist, or has no password",
        };
      return { user, ...SUCCESS, credentialInfos: credentialsOf(password) };
    });
    return { ...SUCCESS, results };
  } catch (thrown) {
    // Kafka repeats the error for each named user.
    const outcome = outcomeOf(thrown);
    return { ...outcome, results: asked.map((user) => ({ user, ...outcome })) };
  }
}

const credentialsOf = (password: StoredPassword) =>
  MECHANISMS.flatMap(({ mechanism, hash }) =>
    password[hash] === undefined ? [] : { mechanism, iterations: parametersOf(password[hash]).iterations },
  );

export async function alterScramCredentials(
  edge: KafkaEdge,
  { deletions, upsertions }: AlterUserScramCredentialsRequest,
  call: KafkaCall,
): Promise<AlterUserScramCredentialsResponse> {
  checkCount(deletions.length + upsertions.length, "credentials");
  const byUser = Map.groupBy<string, Alteration>([...deletions, ...upsertions], ({ name }) => name);
  // As with SetUser, a user who has shown its password may change it.
  const self = call.caller.credential === "password" ? call.caller.principal : undefined;
  // Read before any wait. Without the condition, a user's own request could undo a reset of its password, or its
  // deletion, that happens meanwhile.
  const unlessRevoked = { ifPasswordIdMin: edge.routing.view.access.user(self ?? "")?.passwordIdMin ?? 0 };
  const results = await answerEach(call, [...byUser], async ([user, alterations]) => {
    try {
      const setsPassword = alterations.some((each) => "saltedPassword" in each);
      // A salted password is enough to log in with SCRAM.
      if (setsPassword && !call.acceptsSecrets) refuse("UNACCEPTABLE_CREDENTIAL", NEEDS_TLS);
      if (user !== self) await need(call, "alter", "cluster");
      await audited(call, { name: shortened(user), setsPassword }, () =>
        alterUser(edge, { user, ...(user === self && unlessRevoked) }, alterations, call),
      );
      return { user, ...SUCCESS };
    } catch (thrown) {
      return { user, ...outcomeOf(thrown) };
    }
  });
  return { results };
}

const NEEDS_TLS =
  "this broker accepts passwords only on connections with TLS; " +
  "connect with TLS, or set auth.allowPlaintext on the brokers";

async function alterUser(
  { routing }: KafkaEdge,
  target: Pick<SetUser, "user" | "ifPasswordIdMin">,
  alterations: readonly Alteration[],
  call: KafkaCall,
): Promise<void> {
  const { user } = target;
  const verifiers = verifiersOf(user, alterations, (await newestAccess(routing)).user(user)?.password);
  const onlyDeletes = Object.values(verifiers).every((verifier) => verifier === null);
  const command: SetUser = { kind: "set-user", ...target, verifiers, ...(onlyDeletes && { must: "exist" }) };
  await changeAccess(routing, command, call);
}
