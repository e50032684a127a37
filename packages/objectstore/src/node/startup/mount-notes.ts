/** The note of where this user's nodes have had drives. It lies on none of those drives. */
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'kontiki/internal';
import * as v from 'valibot';
import { replaceFile, unlessMissing } from '../../common/files.js';
import { createDirectory, machineFileSystem } from '../../rpc/file-system.js';

/** For each mount point, oldest first: the folder of the file system that was mounted there. */
export type MountNotes = Readonly<Record<string, string>>;

const MAX_NOTES = 1024;

export function notesPathOf(env: NodeJS.ProcessEnv): string {
  const [ofService] = env['STATE_DIRECTORY']?.split(':') ?? [];
  const state = env['XDG_STATE_HOME'] || ofService || join(homedir(), '.local/state');
  return join(state, 'kontiki-objectstore-mounts.json');
}

export async function readNotes(path: string): Promise<MountNotes> {
  const text = (await unlessMissing(readFile(path, 'utf8')))?.trim() || '{}';
  return v.parse(v.record(v.string(), v.string()), JSON.parse(text));
}

export async function addNotes(path: string, notes: MountNotes, added: MountNotes): Promise<void> {
  if (Object.entries(added).every(([point, root]) => notes[point] === root)) return;
  const kept = Object.entries(notes).filter(([point]) => !(point in added));
  const all = Object.fromEntries([...kept, ...Object.entries(added)].slice(-MAX_NOTES));
  const fs = machineFileSystem();
  await createDirectory(fs, dirname(path));
  await replaceFile(fs, path, Buffer.from(`${JSON.stringify(all, undefined, 2)}\n`));
}
