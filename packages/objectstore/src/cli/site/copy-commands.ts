/** The commands of `site` that work on a copy alone, and need no running store. */
import type { Command } from 'commander';
import {
  type AccessFlags,
  addAccessOptions,
  addPointOptions,
  type PointFlags,
} from './site-arguments.js';

export type CopyFlags = AccessFlags & { readonly json?: boolean };
export type PointsFlags = CopyFlags & { readonly drop?: string; readonly yes?: boolean };
export type VerifyFlags = CopyFlags & { readonly bytes?: boolean };
export type GetFlags = CopyFlags & PointFlags;

const actions = () => import('./copy-actions.js');

export function addCopyCommands(site: Command): void {
  const add = (name: string, description: string): Command =>
    addAccessOptions(site.command(name).description(description)).option(
      '--json',
      'print JSON, one value a line',
    );
  add('points', 'list the histories of a copy, and the times that they reach')
    .option('--drop <history>', 'let the last point of an abandoned history expire too')
    .option('--yes', 'make the change; without it, only show what would change')
    .action(async (url: string, flags: PointsFlags) => (await actions()).listPoints(url, flags));
  add('verify', 'check every point of a copy; exits with 1 if one is damaged')
    .option('--bytes', 'also download and check every block')
    .action(async (url: string, flags: VerifyFlags) => (await actions()).verify(url, flags));
  addPointOptions(add('get', 'write the objects of a point to plain files'))
    .argument('<prefix>', 'BUCKET, or BUCKET/PREFIX for the keys that begin with PREFIX')
    .argument(
      '<folder>',
      'gets a file for each object, named by its whole key; - prints one object',
    )
    .action(async (url: string, path: string, folder: string, flags: GetFlags) =>
      (await actions()).getObjects(url, path, folder, flags),
    );
}
