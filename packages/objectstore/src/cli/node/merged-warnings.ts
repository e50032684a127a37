import { resolve } from 'kontiki/internal';

/** Makes one warning of those that say the same about the files of different disks. */
export function mergeWarnings(warnings: readonly string[], disks: readonly string[]): string[] {
  const longestFirst = disks.map((disk) => resolve(disk)).sort((a, b) => b.length - a.length);
  const merged = new Map<string, { readonly text: string; readonly others: string[] }>();
  for (const text of new Set(warnings)) {
    const disk = longestFirst.find((one) => text.includes(`${one}/`));
    const key = disk === undefined ? text : text.replaceAll(`${disk}/`, '\0');
    const first = merged.get(key);
    if (first === undefined) merged.set(key, { text, others: [] });
    else first.others.push(disk as string);
  }
  return [...merged.values()].map(({ text, others }) =>
    others.length === 0 ? text : `${text} (the same on ${others.join(', ')})`,
  );
}
