/**
 * Remembers across restarts with which entry of the OM's log some backups have yet to be compared.
 * Each note is an empty file `KEY@ENTRY`, so it has no sector that could go bad too.
 */
import type { VirtualFileSystem } from 'kontiki';
import { makeDirectory, namesIn, writeFile } from '../../common/files.js';

/** The entry of the log, by the id of a disk for all its backups, or by `ID_NUMBER` for one. */
export type Notes = ReadonlyMap<string, number>;

const NAME = /^(.+)@(-?\d+)$/;

export async function readNotes(fs: VirtualFileSystem, folder: string): Promise<Notes> {
  const notes = new Map<string, number>();
  for (const name of await namesIn(fs, folder)) {
    const [, key, entry] = NAME.exec(name) ?? [];
    if (key !== undefined) notes.set(key, Math.min(Number(entry), notes.get(key) ?? Infinity));
  }
  return notes;
}

/** The new notes are durable before any that they replace is removed. */
export async function writeNotes(
  fs: VirtualFileSystem,
  folder: string,
  notes: Notes,
): Promise<void> {
  const wanted = [...notes].map(([key, entry]) => `${key}@${entry}`);
  const present = await namesIn(fs, folder);
  const added = wanted.filter((name) => !present.includes(name));
  const removed = present.filter((name) => !wanted.includes(name));
  if (added.length + removed.length === 0) return;
  await makeDirectory(fs, folder);
  for (const name of added) await writeFile(fs, `${folder}/${name}`, async () => undefined);
  await fs.syncDirectory(folder);
  for (const name of removed) await fs.unlink(`${folder}/${name}`);
  // A note for a whole disk that came back would also apply to the backups that follow.
  await fs.syncDirectory(folder);
}
