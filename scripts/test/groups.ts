const FILES_PER_GROUP_MAX = 24;

/**
 * Real clusters, tests that need other programs, and any file that takes more than about five seconds. CI runs these
 * files, but `npm test` leaves them out.
 */
export const isSlow = (file: string): boolean => file.startsWith("test/system/") || file.endsWith(".slow.test.ts");

/**
 * Divides test files into the groups that share a process. Neighbours load the same modules, so a group stays within
 * one folder of `test`. The division depends only on the names: if one file disturbs another, it does so in every run.
 * Slow files run first, so that no core is idle at the end, and each system test runs alone. Fuzz tests change the
 * settings of V8, so those of the protocols join the others.
 */
export function groupsOf(files: readonly string[]): string[][] {
  const folders = new Map<string, string[]>();
  for (const file of [...files].sort().sort((a, b) => Number(isSlow(b)) - Number(isSlow(a)))) {
    const folder = file.includes("/system/")
      ? file
      : `${file.includes("/fuzz/") ? "fuzz" : file.split("/")[1]} ${isSlow(file)}`;
    folders.set(folder, [...(folders.get(folder) ?? []), file]);
  }
  return [...folders.values()].flatMap((neighbours) => {
    const count = Math.ceil(neighbours.length / FILES_PER_GROUP_MAX);
    const startOf = (group: number): number => Math.round((group * neighbours.length) / count);
    return Array.from({ length: count }, (_, group) => neighbours.slice(startOf(group), startOf(group + 1)));
  });
}
