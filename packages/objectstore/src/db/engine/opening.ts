import type { VirtualFileSystem } from 'kontiki';
import type { InstanceEngine, InstanceRows } from './types.js';

/** `verify` opens a database thoroughly. */
export type Opening = 'create' | 'open' | 'verify';

export function openAs(
  { engine, fileSystem }: { engine: InstanceEngine; fileSystem: VirtualFileSystem },
  how: Opening,
  directory: string,
): Promise<InstanceRows> {
  if (how === 'create') return engine.create(directory, fileSystem);
  return engine.open(directory, fileSystem, how === 'verify');
}
