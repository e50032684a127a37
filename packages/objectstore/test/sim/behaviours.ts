/**
 * Counts the paths of the store that a run reaches, so that a campaign can name those it never did.
 */
import type { LogEvent } from '#src/common/log-events.js';
import type { HeartbeatReply } from '#src/rpc/api/heartbeat-api.js';
import { FAULTS, PART_FAULTS, START_FAULTS } from './faults/index.js';
import type { Observer } from './observer.js';
import type { Run } from './run.js';
import { OPERATIONS } from './workload/operations.js';
import { S3_OPERATIONS } from './world/gateway.js';

const COMMANDS = [
  'createPipeline',
  'closePipeline',
  'closeContainer',
  'finalizeContainer',
  'syncContainer',
  'deleteBlocks',
  'deleteContainer',
  'writeOffContainer',
  'openShard',
  'closeShard',
  'buildContainer',
  'retireContainer',
];

const LOGGED: readonly (readonly [name: string, code: LogEvent['code']])[] = [
  ['container copied', 'container-repaired'],
  ['container moved to another disk', 'container-moved-to-disk'],
  ['replica moved to another node', 'replica-moving'],
  ['corrupt container found', 'container-corrupt'],
  ['close forced', 'close-forced'],
  ['container taken from shards that the SCM did not name', 'shard-set-adopted'],
  ['folder adopted by its manifest', 'manifest-adopted'],
  ['pieces recovered from their trailers', 'pieces-recovered'],
  ['spare folder taken', 'folder-adopted'],
  ['block restored before a repair', 'block-restored'],
  ['disk failed', 'disk-failed'],
  ['disk returned', 'disk-back'],
  ['disk read-only', 'disk-read-only'],
  ['drives awaited', 'drives-awaited'],
  ['copy of the metadata made', 'metadata-copied'],
  ['copy of the metadata dropped', 'metadata-copy-dropped'],
  ['copy of the metadata set aside', 'metadata-set-aside'],
  ['host replaced', 'host-ended'],
  ['pipeline failed', 'pipeline-failed'],
  ['snapshot taken', 'snapshot-taken'],
  ['torn log record cut', 'torn-record-truncated'],
  ['broken Raft log skipped', 'raft-log-skipped'],
  ['disk and index from different times', 'mark-mismatched'],
  ['database rebuilt', 'database-rebuilt'],
  ['member joined again', 'member-rejoining'],
  ['node stopped by itself', 'node-stopping'],
];

const REMOVED: readonly (readonly [name: string, path: RegExp])[] = [
  ['pack removed', /\.pack$/],
  ['outdated copy of the metadata removed', /copy\.outdated-\d+\/node\.json$/],
  ['block file removed', /\.block$/],
  ['log of a pipeline purged', /datanode\/raft\/.*log_\d+-/],
  ['log of a service purged', /(om|scm)\/raft\/.*log_\d+-/],
];

const CALLED: readonly (readonly [name: string, method: string])[] = [
  ['database copied', 'continueCopy'],
  ['member removed', 'removeMember'],
];

/** Those that the invariants and the recovery count themselves. */
const OTHERS = [
  'status without findings',
  'safe to stop',
  'served from a recent image',
  'served bytes checked',
  'kept lookup checked',
  'read corrupted in transit',
  'job on a checksum thread',
  'corruption met in a read',
  'counted replica checked',
  'draft of a block renamed',
  'restored rows checked',
  'commit by outdated settings',
  'change beside a snapshot checked',
  'removal refused',
  'disk written off',
  'replica of another origin',
  'snapshot of a pipeline taken',
  'tolerance exceeded',
  'write checked in each copy',
  'served without its drives',
  'drives declared lost',
  'drive destroyed within the policy',
  'loss reported',
  'damaged node wiped',
  'damaged node restored',
  'reconciled log checked',
  'all space freed',
  'site: point compared with the OM',
  'site: point without a bucket',
  'leaked block freed',
  'lost key dismissed',
  'unaccounted path removed',
  'kept folder given up',
  'old backup removed',
  'damaged database rebuilt',
  'damaged store restored',
  'bad sector in a container',
  'bad sector in the record of a drive',
  'checkpoint stored',
  'backup of a former cluster removed',
  'restore interrupted',
  'store restored',
  'store recovered',
  'former majority returned',
  'block encoded on write',
  'row that names a trailer',
  'removal covered by shards',
  'event delivered',
  'event repeated',
  'group of keys',
  'group repeated',
  'group beside another',
  'refusal within a group',
  'inline bytes committed',
  'inline bytes declined',
  'move of inline bytes: used',
  'move of inline bytes: spare',
  'write refused after the loss of its right',
  'import discarded',
  'import repaired',
  'late discard of an import refused',
  'trash emptied',
  'synced file read',
  'lease recovered',
  'bucket snapshot read',
  'bucket snapshot deleted',
  'bucket snapshot restored',
  'model: event',
  'model: event of a listener',
  'model: expiry',
  'model: step of a restore',
];

/** No seed draws a fault of weight 0. Each has a test with a fixed scenario instead. */
const DRAWN_PART_FAULTS = PART_FAULTS.filter(({ weight }) => weight > 0);

export const REACHABLE: readonly string[] = [
  ...[...FAULTS, ...START_FAULTS, ...DRAWN_PART_FAULTS].map(({ name }) => `fault: ${name}`),
  ...OPERATIONS.map(({ name }) => `operation: ${name}`),
  ...S3_OPERATIONS.map((name) => `S3: ${name}`),
  ...COMMANDS.map((kind) => `command: ${kind}`),
  ...[...LOGGED, ...REMOVED, ...CALLED].map(([name]) => name),
  ...OTHERS,
];

export function behaviours(run: Run): Observer {
  const noteCommands = (reply: unknown): void => {
    for (const { kind } of (reply as HeartbeatReply).commands) run.reach(`command: ${kind}`);
  };
  return {
    onLog(_machine, _level, _message, _error, event) {
      for (const [name, code] of LOGGED) if (code === event?.code) run.reach(name);
    },
    onRemoval({ path }) {
      for (const [name, pattern] of REMOVED) if (pattern.test(path)) run.reach(name);
    },
    onCall(_from, { method }, reply) {
      for (const [name, called] of CALLED) if (method === called) run.reach(name);
      // The datanode gets the failure.
      if (method === 'heartbeat') reply.then(noteCommands, () => undefined);
    },
  };
}
