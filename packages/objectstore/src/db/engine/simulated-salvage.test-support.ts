/** Reads what is left of a damaged database of the simulator's engine. */

import { namesIn } from '../../common/files.js';
import type { DamagedFiles } from '../salvage/damaged-files.js';
import {
  type DatabaseFiles,
  END,
  gapLayer,
  type Layer,
  layerOf,
  type StoreFiles,
} from '../salvage/layers.js';
import { type Change, type Head, salvageLines, WITNESS } from './simulated-files.test-support.js';

/**
 * The generation whose files have the rows. A crash can leave two: a compaction may not have been
 * committed, or its removal of the former files may not be durable. If the head is lost, this is
 * the latest generation that has a batch, or else the latest one.
 */
export function generationInUse(
  head: unknown,
  names: readonly string[],
  isEmpty: (name: string) => boolean,
): number {
  if (head !== undefined) return (head as Head).generation;
  const generations = names
    .flatMap((name) => /^rows-(\d+)$/.exec(name)?.[1] ?? [])
    .map(Number)
    .filter((one) => one === 0 || names.includes(`rows-${one}.table`))
    .sort((a, b) => b - a);
  return generations.find((one) => !isEmpty(`rows-${one}`)) ?? generations[0] ?? 0;
}

export async function salvage(directory: string, files: DamagedFiles): Promise<DatabaseFiles> {
  const linesOf = async (name: string, sizeBytes?: number) => {
    const path = `${directory}/${name}`;
    const lines = salvageLines(await files.read(path, 0, sizeBytes ?? (await files.sizeOf(path))));
    if (lines.includes(undefined)) files.note(path, 'fails its checksum');
    return lines;
  };
  const [head] = (await linesOf('head')) as [Head?];
  const names = await namesIn(files.fs, directory);
  const empty = new Set<string>();
  for (const name of head === undefined ? names.filter((one) => /^rows-\d+$/.test(one)) : []) {
    if ((await files.sizeOf(`${directory}/${name}`)) === 0) empty.add(name);
  }
  const generation = generationInUse(head, names, (name) => empty.has(name));
  const storeOf = async (
    name: string,
    sizes: readonly (number | undefined)[],
  ): Promise<StoreFiles> => {
    const batchesOf = async (...file: Parameters<typeof linesOf>) =>
      (await linesOf(...file)).map((one) => {
        const changes = (one as Change[] | undefined)?.map(
          ([key, row]) => [key, row ?? undefined] as const,
        );
        return changes && new Map(changes);
      });
    const blocks = generation === 0 ? [] : await batchesOf(`${name}.table`, sizes[1]);
    const tables: Layer[] = generation > 0 && blocks.length === 0 ? [gapLayer(0)] : [];
    let from = '';
    for (const [n, block] of blocks.entries()) {
      const [next = END] = blocks.slice(n).find(Boolean)?.keys() ?? [];
      const end = block ? `${[...block.keys()].at(-1)}\0` : next;
      if (from < end)
        tables.push(block ? { ...layerOf(0, block), from, end } : gapLayer(0, from, end));
      from = end;
    }
    const isMissing = !names.includes(name);
    return { tables, batches: isMissing ? [undefined] : await batchesOf(name, sizes[0]) };
  };
  const name = `rows-${generation}`;
  const rows = await storeOf(name, [head?.sizeBytes, head?.tableBytes]);
  if (!names.includes(name + WITNESS)) return { rows };
  return { rows, witness: await storeOf(name + WITNESS, head?.witness ?? []) };
}
