const FILES_PER_GROUP_MAX = 24;

export const isSystemTest = (file: string): boolean => file.startsWith("test/system/");

/**
 * Divides test files into the groups that share a process. Neighbours load the same modules, so a group stays within one folder of `test`. The division depends
 * only on the names: if one file disturbs another, it does so in every run. A system test runs alone, because it takes long enough to be worth a process.
 */
export function groupsOf(files: readonly string[]): string[][] {
  const folders = new Map<string, string[]>();
  for (const file of [...files].sort()) {
    const folder = isSystemTest(file) ? file : (file.split("/")[1] ?? "");
    folders.set(folder, [...(folders.get(folder) ?? []), file]);
  }
  return [...folders.values()].flatMap((neighbours) => {
    const count = Math.ceil(neighbours.length / FILES_PER_GROUP_MAX);
    const startOf = (group: number): number => Math.round((group * neighbours.length) / count);
    return Array.from({ length: count }, (_, group) => neighbours.slice(startOf(group), startOf(group + 1)));
  });
}
