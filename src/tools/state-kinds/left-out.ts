/**
 * Names the state that a backup, a restore, a mirror or an export leaves out, in the order of the kinds. Topics that
 * were not chosen are not named.
 */
import type { Quire } from "../../client/index.ts";
import { missingParts } from "../backup/backup-part.ts";
import type { Manifest } from "../backup/manifest.ts";
import type { RestoreChoices, RestorePlan } from "../backup/restore-plan.ts";
import type { TopicChoice } from "../mirror/topic-choice.ts";
import { findLeftOut, hiddenFromUser } from "./searches.ts";
import type { BackupView, ExportView, MirrorView, StateKind, WithStateKinds } from "./state-kind.ts";

const HIDDEN = "hidden topics and groups";

/** Returns a search for each kind, by its name. */
const searchesOf = (
  kinds: readonly StateKind[],
  find: (kind: StateKind) => readonly string[] | Promise<readonly string[]> | undefined,
  suffix = "",
) => Object.fromEntries(kinds.map((kind) => [kind.name + suffix, async () => (await find(kind)) ?? []]));

function once<Result>(load: () => Promise<Result>): () => Promise<Result> {
  let result: Promise<Result> | undefined;
  return () => {
    result ??= load();
    return result;
  };
}

/** @returns `usual`: the state of the kinds with `isUsual`; `special`: all other state */
export async function leftOutOfBackup(
  quire: Quire,
  manifest: Manifest,
  { topics: patterns, stateKinds }: { readonly topics: readonly string[] } & WithStateKinds,
): Promise<Record<"special" | "usual", string[]>> {
  const saved = new Set(manifest.topics.map(({ name }) => name));
  const hasQueues = manifest.topics.some(({ queues }) => queues.length > 0);
  const queues = once(async () => (hasQueues ? (await quire.queues()).filter(({ topic }) => saved.has(topic)) : []));
  const view: BackupView = { quire, manifest, queues };
  const searches = (areUsual: boolean) =>
    searchesOf(stateKinds, ({ isUsual = false, backup }) => (isUsual === areUsual ? backup.find?.(view) : []));
  const hidden = () => hiddenFromUser(quire, patterns.length === 0 ? ["*"] : patterns);
  const [special, usual] = await Promise.all([
    findLeftOut({ [HIDDEN]: hidden, ...searches(false) }),
    findLeftOut(searches(true)),
  ]);
  return { special, usual };
}

/** Does not name the work of an earlier run. */
export async function leftOutOfRestore(quire: Quire, plan: RestorePlan, choices: RestoreChoices): Promise<string[]> {
  const { stateKinds } = choices;
  const chosen = new Set(plan.topics.map(({ source }) => source.name));
  const view = { quire, plan, choices, saved: plan.point.topics.filter(({ name }) => chosen.has(name)) };
  const kept = async ({ backup }: StateKind) => (await backup.kept?.(view))?.map(keptByCluster) ?? [];
  return [
    ...stateKinds.flatMap(({ backup }) => backup.notChosen?.(view) ?? []),
    ...plan.parts.flatMap(({ leftOut }) => leftOut),
    ...missingParts(plan.point, stateKinds).map(
      ({ title, protocol }) => `${title}, because this build of Quire lacks ${protocol}`,
    ),
    ...(plan.authors?.leftOut ?? []),
    ...(await findLeftOut(searchesOf(stateKinds, kept, " that the cluster has already"))),
  ];
}

export const keptByCluster = (text: string): string => `${text}, because the cluster keeps its own`;

/** Implements `MirrorSource.leftOut` for a Quire cluster. */
export async function leftOutOfMirror(
  { source, target, stateKinds }: Record<"source" | "target", Quire> & WithStateKinds,
  { patterns, hasTopic, hasGroup }: TopicChoice,
  { isFirst }: { readonly isFirst: boolean },
): Promise<string[]> {
  const queues = once(async () =>
    (await source.queues()).filter(({ topic, group }) => hasTopic(topic) && hasGroup(group)),
  );
  const view: MirrorView = { source, target, hasTopic, hasGroup, queues };
  const searches = searchesOf(stateKinds, ({ isUsual, mirror }) => (isUsual && !isFirst ? [] : mirror.find?.(view)));
  return await findLeftOut({ [HIDDEN]: () => hiddenFromUser(source, patterns), ...searches });
}

export function leftOutOfExport(quire: Quire, stateKinds: readonly StateKind[]): Promise<string[]> {
  const view: ExportView = {
    quire,
    routes: async () =>
      (await Promise.all(stateKinds.map(({ definition }) => definition.routes?.(quire) ?? []))).flat(),
  };
  return findLeftOut(searchesOf(stateKinds, ({ definition }) => definition.find?.(view)));
}
