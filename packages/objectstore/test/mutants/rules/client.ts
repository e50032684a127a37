/** Each of these takes out one rule of the client, `status` or `fsck`. */
import type { Row } from '../fixes.js';

export const CLIENT_ROWS: readonly Row[] = [
  [
    'status does not look at members, clocks and directories',
    'client/status/status.ts',
    'memberFindings({ om: omGroup, scm: scmGroup, storage, clock, replies })',
    '[]',
  ],
  [
    'a repair trusts the SCM to know all replicas',
    'client/fsck/repair.ts',
    'await provenLost(cluster, suspects, options)',
    'suspects',
  ],
  [
    'a repair removes the former backups before there is a new one',
    'client/fsck/repair.ts',
    '(await backUpToDisks(cluster, signal)).failures',
    '[]',
  ],
  [
    'a repair does not wait for the log of a pipeline',
    'client/fsck/open-logs.ts',
    '!(await this.#isApplied(containerId))',
    'false',
  ],
  [
    'a key that has returned is dismissed',
    'client/fsck/repair.ts',
    'await provenLost(cluster, lost, options)',
    'lost',
  ],
  [
    'a repair needs no consent for read errors',
    'client/fsck/repair.ts',
    'asked.acceptsReadErrors !== true',
    'false',
  ],
  [
    'a read error passes for damage',
    'datanode/storage/block-reader.ts',
    'readError === undefined',
    'true',
  ],
  [
    'a pending deletion hides all leaks',
    'client/fsck/fsck-container.ts',
    'localIds.has(localId)',
    'localIds.size > 0',
  ],
  [
    'a removal ends when a new leader repeats its first step',
    'client/admin/admin.ts',
    "!isStoreError(error, 'NoSuchNode')",
    'true',
  ],
  [
    'fsck names no lost key',
    'client/fsck/fsck.ts',
    'lostKeys(cluster.om, lost, options.signal)',
    '[]',
  ],
];
