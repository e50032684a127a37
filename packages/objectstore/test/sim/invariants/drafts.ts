/**
 * A gateway thread may wake at any time after it was given up, so it must never hold a file that
 * has, or will get, the name of a block (O-110).
 */
import { SimInode } from 'kontiki/internal/simulator';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';

const NAME = 'fenced drafts';

export const BLOCK_DRAFT = /\/0\d+\.block\.new$/;

export function fencedDrafts(run: Run): Observer {
  const created = new Set<string>();
  /** The drafts that a thread has opened and not closed, even if it has ended since. */
  const held = new Set<string>();
  return {
    onCreate({ host }, path) {
      if (!BLOCK_DRAFT.test(path)) return;
      if (created.has(`${host} ${path}`)) run.fail(NAME, `${host} creates ${path} a second time`);
      created.add(`${host} ${path}`);
    },
    onThreadOpen({ host }, path) {
      if (!BLOCK_DRAFT.test(path)) run.fail(NAME, `a thread of ${host} opens ${path} to write`);
      held.add(`${host} ${path}`);
    },
    onThreadClose: ({ host }, path) => held.delete(`${host} ${path}`),
    onRename(machine, path, _file, to) {
      if (!BLOCK_DRAFT.test(path)) return;
      run.reach('draft of a block renamed');
      if (held.has(`${machine.host} ${path}`)) {
        run.fail(NAME, `${machine.host} renames ${path}, which a thread still has open`);
      }
      const [volume, within] = machine.locate(to);
      const replaced = volume.tree.find(within);
      if (replaced instanceof SimInode && replaced.sizeBytes > 0) {
        run.fail(NAME, `${machine.host} replaces the bytes of ${to} by a draft`);
      }
    },
  };
}
