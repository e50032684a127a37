/** Finds what `put --recursive` uploads. */
import { isUtf8 } from 'node:buffer';
import { lstat, readdir, stat } from 'node:fs/promises';
import { CliError } from 'kontiki/cli';
import { join } from 'kontiki/internal';

export type SourceEntry = {
  readonly file: string;
  /** Its path below the root, with forward slashes. */
  readonly name: string;
} & (
  | { readonly kind: 'file' | 'empty-folder' }
  | { readonly kind: 'unusable'; readonly error: unknown }
);

/** Yields each file and empty folder below `root`, and everything else as `unusable`. */
export function walkFolder(root: string, followsLinks: boolean): AsyncGenerator<SourceEntry> {
  /** `parents` identifies the folders above. The length of a path bounds the depth. */
  async function* visit(
    file: string,
    name: string,
    parents: readonly string[],
  ): AsyncGenerator<SourceEntry> {
    let children: Buffer[];
    let id: string;
    try {
      // The user has named the root, so it may be a link.
      const stats = await (followsLinks || name === '' ? stat : lstat)(file, { bigint: true });
      if (stats.isFile()) return yield { file, name, kind: 'file' };
      if (stats.isSymbolicLink()) throw new CliError('it is a symbolic link: add --follow-links');
      if (!stats.isDirectory()) throw new CliError('it is not a regular file: move it away');
      id = `${stats.dev}:${stats.ino}`;
      if (followsLinks && parents.includes(id)) {
        throw new CliError('it links to a folder that contains it: remove the link');
      }
      children = await readdir(file, { encoding: 'buffer' });
    } catch (error) {
      return yield { file, name, kind: 'unusable', error };
    }
    if (children.length === 0 && name !== '') yield { file, name, kind: 'empty-folder' };
    for (const bytes of children.sort(Buffer.compare)) {
      const child = { file: join(file, `${bytes}`), name: `${name}${name && '/'}${bytes}` };
      if (isUtf8(bytes)) {
        yield* visit(child.file, child.name, [...parents, id]);
      } else {
        const error = new CliError('its name is not UTF-8, as a key must be: rename it');
        yield { ...child, kind: 'unusable', error };
      }
    }
  }
  return visit(root, '', []);
}
