/**
 * The most files that share a process. Each process spends about five seconds of CPU time on loading and compiling the
 * broker, but a long group leaves the other cores idle at the end of a run.
 */
const FILES_PER_GROUP_MAX = { system: 4, slow: 24, quick: 48 };

type Kind = keyof typeof FILES_PER_GROUP_MAX;

/**
 * Real clusters, tests that need other programs, and any file that takes more than about five seconds. CI runs these
 * files, but `npm test` leaves them out.
 */
export const isSlow = (file: string): boolean => file.startsWith("test/system/") || file.endsWith(".slow.test.ts");

const kindOf = (file: string): Kind => (file.includes("/system/") ? "system" : isSlow(file) ? "slow" : "quick");

/**
 * Divides test files into the groups that share a process, in the order in which they start. The division depends only
 * on the names: if one file disturbs another, it does so in every run.
 *
 * System tests often wait, and other slow tests mostly compute, so their groups alternate. The quick groups come last,
 * so that no core is idle at the end.
 */
export function groupsOf(files: readonly string[]): string[][] {
  const [system, slow] = [groupsOfKind(files, "system"), groupsOfKind(files, "slow")];
  const alternating = system.flatMap((group, at) => [group, ...slow.slice(at, at + 1)]);
  return [...alternating, ...slow.slice(system.length), ...groupsOfKind(files, "quick")];
}

/**
 * Neighbours load the same modules, so a group stays within one folder of `test`. Fuzz tests change the settings of V8,
 * so those of the protocols join the others.
 */
function groupsOfKind(files: readonly string[], kind: Kind): string[][] {
  const folders = new Map<string, string[]>();
  for (const file of files.filter((each) => kindOf(each) === kind).sort()) {
    const folder = file.includes("/fuzz/") ? "fuzz" : (file.split("/")[1] ?? "");
    folders.set(folder, [...(folders.get(folder) ?? []), file]);
  }
  return [...folders.values()].flatMap((neighbours) => {
    const count = Math.ceil(neighbours.length / FILES_PER_GROUP_MAX[kind]);
    const startOf = (group: number): number => Math.round((group * neighbours.length) / count);
    return Array.from({ length: count }, (_, group) => neighbours.slice(startOf(group), startOf(group + 1)));
  });
}
