import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { join } from 'kontiki/internal';

export const ON_LINUX = { skip: process.platform !== 'linux' && 'only Linux pins a folder' };

export type Files = Readonly<Record<string, string>>;

export function temporaryFolder() {
  const path = mkdtempSync(join(tmpdir(), 'kontiki-mounts-'));
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true }) };
}

/** Each file with its content, and each folder. */
export function filesIn(folder: string): Files {
  const contentOf = (path: string) =>
    statSync(path).isDirectory() ? 'a folder' : readFileSync(path, 'latin1');
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return Object.fromEntries(names.map((name) => [join(name), contentOf(`${folder}/${name}`)]));
}

export function fill(folder: string, files: Files): void {
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(`${folder}/${name}`), { recursive: true });
    writeFileSync(`${folder}/${name}`, text, 'latin1');
  }
}

/**
 * Does what a mount does, without root: the path leads to other files, and the former folder lives
 * on, as `PATH.hidden`. Returns what the path has now.
 */
export function mountOver(path: string, files: Files): Files {
  renameSync(path, `${path}.hidden`);
  fill(path, files);
  return filesIn(path);
}
