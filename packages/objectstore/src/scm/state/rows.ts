/**
 * What the SCM keeps in its log and its database. The leader decides on a copy in memory and logs
 * the changed rows, so the log has one command, and followers decide nothing.
 */

import type { TermIndex } from 'kontiki';
import { loopSize } from '../../common/loop-size.js';
import type { ServiceDefinition } from '../../db/definition.js';
import { numberKey } from '../../db/keys.js';
import { type Reader, residentTable, type Table, table } from '../../db/types.js';
import type { NodeRef } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import type { ShardSet } from '../../model/pieces.js';
import type { Redundancy } from '../../model/redundancy.js';
import type { ContainerHistory } from '../../rpc/api/heartbeat-api.js';
import type { NodeStatus, PipelineStatus } from '../../rpc/api/scm-api.js';
import type { Empty } from '../../rpc/control/service.js';

export interface ClusterRow {
  readonly replicas: number;
  readonly nextContainerId: number;
  readonly nextLocalId: number;
  /** No datanode is told to delete anything. */
  readonly isFrozen?: true | undefined;
  /** Counts the freezes. */
  readonly freezeId?: number;
  /** Absent until one is set, which means `replicas`. */
  readonly policy?: Redundancy | undefined;
}

export interface NodeRow extends NodeRef {
  readonly service: NodeStatus['service'];
  /** So that a new leader does not wait for its report. */
  readonly isDead: boolean;
  /** Of its latest process, so that a restart is noticed by whichever member leads. */
  readonly startId?: string;
  /** It has taken the address of a node whose data is gone, and that loss is not made up for. */
  readonly isReplacement?: boolean | undefined;
  readonly zone?: string;
  /** See `maintenance.ts`. */
  readonly maintenance?: { readonly untilMs: number; readonly durationMs: number } | undefined;
}

/** A node that was removed while it ran. It is ignored until it starts again. */
export interface RemovedRow {
  readonly id: string;
  readonly startId: string;
}

export interface PipelineRow {
  readonly id: string;
  /** The suggested leader is the first. */
  readonly members: readonly NodeRef[];
  readonly state: PipelineStatus['state'];
}

/** A container was closed without proof that its replica has every acknowledged block. */
export interface ForcedClose {
  /** Of each replica that was chosen; a later one is better. */
  readonly commitSequenceIds: readonly number[];
  /** Of the last one. */
  readonly logEnd?: TermIndex;
}

export interface ContainerRow {
  readonly id: number;
  readonly state: 'open' | 'closing' | 'closed';
  readonly pipelineId: string;
  /** The size of that pipeline. */
  readonly memberCount: number;
  /** The deletions after this one, up to `lastDeletion`, are pending. */
  readonly droppedDeletion: number;
  /**
   * The log keeps the deletions after this one for as long as the container exists, so that a
   * replica that returns late is told exactly what to delete. Default: `droppedDeletion`.
   */
  readonly keptAfter?: number;
  readonly lastDeletion: number;
  /** The number of blocks in the pending ones. */
  readonly pendingBlocks: number;
  readonly forced?: ForcedClose;
  /** See `audits.ts`. */
  readonly needsAudit?: true | undefined;
  /** That of the buckets for which it was opened. Without one, it follows the cluster's. */
  readonly policy?: Redundancy | undefined;
  /** Its present encoding, unless that is replicas; see `review/holders.ts`. */
  readonly layout?: ShardSet | undefined;
  /** The encoding that it is being converted to. */
  readonly plan?: ShardSet | 'replicas' | undefined;
}

export const keptAfterOf = (row: ContainerRow): number => row.keptAfter ?? row.droppedDeletion;

export const historyOf = (row: ContainerRow): ContainerHistory => ({
  origin: row.pipelineId,
  keptAfter: keptAfterOf(row),
  isForced: row.forced !== undefined,
});

/** A container that was deleted when its last block was. */
export interface Tombstone {
  readonly id: number;
  /** Both are absent if 0.1.0 deleted it. */
  readonly origin?: string;
  readonly commitSequenceId?: number;
}

export const TERM = residentTable<number>('term');
export const CLUSTER = residentTable<ClusterRow>('cluster');
export const NODES = table<NodeRow>('node');
export const REMOVED = table<RemovedRow>('removed');
export const PIPELINES = table<PipelineRow>('pipeline');
export const CONTAINERS = table<ContainerRow>('container');
/** The ids of the containers that 0.1.0 deleted. */
export const TOMBSTONES = table<number>('tombstone');
export const DELETED = table<Tombstone>('deleted');
/** Local ids, by container and sequence number. They are read on demand. */
export const DELETIONS = table<readonly number[]>('deletion');

export const deletionKey = (containerId: number, sequence: number): string =>
  numberKey(containerId) + numberKey(sequence);

/** A null row is deleted. */
export type RowChange = readonly [tablePrefix: string, key: string, row: unknown];

export interface Update {
  /** The term of the leader whose state the changes come from. */
  readonly term: number;
  readonly changes: readonly RowChange[];
}

export interface ScmLog {
  update(args: Update): Empty;
}

export const SCM_DEFINITION: ServiceDefinition<ScmLog, object> = {
  name: 'scm',
  formatVersion: 1,
  resident: [TERM, CLUSTER],
  commands: {
    update: {
      // Only the leader's own journal calls it.
      parse: (args) => args as Update,
      apply(tx, { term, changes }) {
        const latest = tx.get(TERM, '') ?? 0;
        if (term < latest) throw new StoreError('Closed', `the leadership of term ${term} ended`);
        if (term > latest) tx.put(TERM, '', term);
        for (const [prefix, key, row] of changes) {
          if (row === null) tx.delete({ prefix }, key);
          else tx.put({ prefix }, key, row);
        }
        return {};
      },
    },
  },
  queries: {},
};

export interface StoredRows {
  readonly cluster: ClusterRow | undefined;
  readonly nodes: readonly NodeRow[];
  readonly removed: readonly RemovedRow[];
  readonly pipelines: readonly PipelineRow[];
  readonly containers: readonly ContainerRow[];
  readonly tombstones: readonly Tombstone[];
}

const LOAD_PAGE_ROWS = loopSize(2048, 2);

/** The rows of which there are few. */
export async function loadRows(reader: Reader): Promise<StoredRows> {
  const all = async <Row>(rows: Table<Row>): Promise<Row[]> =>
    (await reader.scan(rows).take(Number.POSITIVE_INFINITY)).map(([, row]) => row);
  return {
    cluster: reader.get(CLUSTER, ''),
    nodes: await all(NODES),
    removed: await all(REMOVED),
    pipelines: await all(PIPELINES),
    containers: [],
    tombstones: [],
  };
}

/** The others, in pages, so that millions of them neither pile up nor stop the process. */
export async function loadContainers(
  reader: Reader,
  take: (page: Pick<StoredRows, 'containers' | 'tombstones'>) => void,
): Promise<void> {
  const eachPage = async <Row>(rows: Table<Row>, use: (page: Row[]) => void): Promise<void> => {
    const cursor = reader.scan(rows, { isBulk: true });
    for (let count = LOAD_PAGE_ROWS; count === LOAD_PAGE_ROWS; ) {
      const page = await cursor.take(LOAD_PAGE_ROWS);
      use(page.map(([, row]) => row));
      count = page.length;
    }
  };
  await eachPage(CONTAINERS, (containers) => take({ containers, tombstones: [] }));
  await eachPage(TOMBSTONES, (ids) =>
    take({ containers: [], tombstones: ids.map((id) => ({ id })) }),
  );
  await eachPage(DELETED, (tombstones) => take({ containers: [], tombstones }));
}
