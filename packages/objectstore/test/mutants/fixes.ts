/** The mutants that each take out one rule of the store. Their rows are listed by subject. */

import { CODING_ROWS } from './coding.js';
import { DRAFT_ROWS } from './drafts.js';
import { GUARANTEE_ROWS } from './guarantees.js';
import { type Mutant, readSource } from './mutant.js';
import { ORPHAN_ROWS } from './orphans.js';
import { REPLY_ROWS } from './replies.js';
import { CLIENT_ROWS } from './rules/client.js';
import { DATANODE_ROWS } from './rules/datanode.js';
import { FORCED_ROWS } from './rules/forced-deletions.js';
import { HOST_ROWS } from './rules/hosts.js';
import { KEY_GROUP_ROWS } from './rules/key-groups.js';
import { MIRROR_ROWS } from './rules/mirror.js';
import { NETWORK_ROWS } from './rules/network.js';
import { NODE_ROWS } from './rules/node.js';
import { OM_ROWS } from './rules/om.js';
import { PIECE_RECOVERY_ROWS } from './rules/piece-recovery.js';
import { READ_ROWS } from './rules/reads.js';
import { REBUILD_ROWS } from './rules/rebuild.js';
import { SALVAGE_ROWS } from './rules/salvage.js';
import { SCM_ROWS } from './rules/scm.js';
import { SITE_ROWS } from './rules/site.js';
import { THREAD_ROWS } from './rules/threads.js';
import { TRAILER_ROWS } from './rules/trailers.js';

/** `from` is an expression that occurs exactly once in the source. */
export type Row = readonly [title: string, source: string, from: string, to: string];

const ROWS: readonly Row[] = [
  ...DATANODE_ROWS,
  ...REBUILD_ROWS,
  ...SCM_ROWS,
  ...OM_ROWS,
  ...KEY_GROUP_ROWS,
  ...CLIENT_ROWS,
  ...NODE_ROWS,
  ...THREAD_ROWS,
  ...HOST_ROWS,
  ...SALVAGE_ROWS,
  ...SITE_ROWS,
  ...FORCED_ROWS,
  ...MIRROR_ROWS,
  ...CODING_ROWS,
  ...TRAILER_ROWS,
  ...PIECE_RECOVERY_ROWS,
  ...ORPHAN_ROWS,
  ...DRAFT_ROWS,
  ...GUARANTEE_ROWS,
  ...REPLY_ROWS,
  ...READ_ROWS,
  ...NETWORK_ROWS,
];

export function fixMutants(): Mutant[] {
  return ROWS.map(([title, source, from, replacement]) => {
    const text = readSource(source);
    const start = text.indexOf(from);
    if (start < 0 || text.includes(from, start + 1)) {
      throw new Error(`${source} must contain this exactly once: ${from}`);
    }
    return { title: `rule ${title}`, source, start, end: start + from.length, replacement };
  });
}
