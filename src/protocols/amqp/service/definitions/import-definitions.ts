import { QuireError } from "../../../../base/errors.ts";
import type { ImportEntry } from "../../../../base/import-entry.ts";
import { runSliced } from "../../../../base/scheduler/sliced.ts";
import { newestAccess } from "../../../../server/routing/access.ts";
import { mapSome } from "../../../../server/routing/map-some.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { type DefinitionsFile, readInSlices } from "../../model/definitions-file.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { permissionSteps, tagSteps, topicPermissionSteps, userSteps } from "./access-steps.ts";
import { detailSteps } from "./detail-steps.ts";
import type { Importing, Step, Subject } from "./import-step.ts";
import { bindingSteps, exchangeSteps, policySteps, queueSteps, vhostSteps } from "./topology-steps.ts";
import { unsupportedSteps } from "./unsupported-steps.ts";

export interface ImportOptions {
  /** See `readDefinitions`. */
  readonly vhost?: string | undefined;
  readonly dryRun: boolean;
}

/** The steps of a stage run side by side, and depend only on earlier stages. */
const STAGES = [
  vhostSteps,
  userSteps,
  tagSteps,
  topicPermissionSteps,
  permissionSteps,
  unsupportedSteps,
  policySteps,
  exchangeSteps,
  queueSteps,
  bindingSteps,
  // A virtual host may have more queues than its limit.
  detailSteps,
];

/**
 * Creates the missing objects from RabbitMQ's definitions, and returns an entry for each object.
 *
 * An existing object that differs is reported as a conflict, and stays unchanged. A repetition therefore continues an
 * interrupted import, and undoes no later change except a removal, also of a rule. `passwordsOnly` undoes none.
 *
 * Each step decides before it acts, so a dry run is the same code without the action. It misses only refusals that
 * depend on limits of the cluster, on adopted topics, or on the permission for a dead-letter or alternate exchange.
 *
 * @throws QuireError INVALID_FIELD and PERMISSION_DENIED before any change; errors after which a repetition may succeed
 */
export const importDefinitions = async (
  routing: AmqpRouting,
  json: unknown,
  { vhost, dryRun }: ImportOptions,
  call: SessionCall,
): Promise<ImportEntry[]> =>
  await importFile(routing, await runSliced(routing.scheduler.of(call), readInSlices(json, vhost)), { dryRun }, call);

export async function importFile(
  routing: AmqpRouting,
  file: DefinitionsFile,
  { dryRun, passwordsOnly = false }: Pick<ImportOptions, "dryRun"> & { readonly passwordsOnly?: boolean },
  call: SessionCall,
): Promise<ImportEntry[]> {
  // Even a dry run reveals which users and objects exist.
  await call.require([{ operation: "alter", resource: "cluster", name: "" }]);
  await newestAccess(routing);
  await routing.amqp.topology.catchUp(call);
  const entries = new Map<string, ImportEntry>();
  const importing: Importing = {
    routing,
    call,
    file,
    passwordsOnly,
    outcomeOf: (subject) => entries.get(keyOf(subject))?.outcome,
  };
  const failure = new AbortController();
  const lane = routing.scheduler.of(call);
  const run = (step: Step): Promise<ImportEntry> =>
    lane.admit(step.kind === "queue" ? amqpLimits.queueChangeCost : 1, () => {
      for (const { signal } of [call, failure]) signal.throwIfAborted();
      return runStep(step, dryRun).catch((thrown: unknown) => {
        failure.abort(thrown);
        throw thrown;
      });
    });
  const lastOfUser = new Map<string, Promise<ImportEntry>>();
  const runInTurn = (step: Step): Promise<ImportEntry> => {
    if (step.user === undefined) return run(step);
    const entry = lastOfUser.get(step.user)?.then(() => run(step)) ?? run(step);
    lastOfUser.set(step.user, entry);
    return entry;
  };
  for (const stepsOf of passwordsOnly ? [userSteps] : STAGES) {
    const done = await mapSome(await stepsOf(importing), amqpLimits.importChangesAtOnce, runInTurn);
    await lane.each(done, (entry) => entries.set(keyOf(entry), entry));
  }
  return [...entries.values()];
}

const keyOf = ({ kind, vhost, name }: Subject): string => JSON.stringify([kind, vhost, name]);

async function runStep({ decide, user: _, ...subject }: Step, dryRun: boolean): Promise<ImportEntry> {
  try {
    const { create, ...decision } = await decide();
    if (!dryRun) await create?.();
    return { ...subject, ...decision };
  } catch (thrown) {
    if (!(thrown instanceof QuireError) || thrown.retry !== "never" || ENDS_IMPORT.includes(thrown.status))
      throw thrown;
    return { ...subject, outcome: "failed", reason: thrown.message };
  }
}

/** These errors say nothing about the object. */
const ENDS_IMPORT: readonly QuireError["status"][] = ["CANCELLED", "DEADLINE_EXCEEDED", "INTERNAL", "UNAUTHENTICATED"];
