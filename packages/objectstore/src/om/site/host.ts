/** What the OM gives the layer that keeps its copy at another site, and what it gets from it. */
import type { Reader } from '../../db/types.js';
import type { NodeRef } from '../../model/blocks.js';
import type { OmCommands } from '../../rpc/api/om-api.js';
import type { ControlRequest } from '../../rpc/control/control-protocol.js';
import type { ServiceClient } from '../../rpc/control/service.js';
import type { Keyring } from '../state/keyring.js';
import type { SiteCommands } from './commands.js';

/** The OM's leader, for the time of one leadership. */
export interface SiteHost {
  readonly clusterId: string;
  readonly signal: AbortSignal;
  readonly keyring: Keyring;
  readonly om: ServiceClient<SiteCommands & Pick<OmCommands, 'leaseBlocks'>>;
  /** The reader sees one moment for as long as `body` runs. */
  read<Result>(body: (reader: Reader) => Result): Result;
  /** The cluster's time, in whole milliseconds. */
  now(): number;
  isTimeInDoubt(): boolean;
  /** The level of the entries that are logged now. */
  level(): number;
  members(): readonly NodeRef[];
  /** Rejects unless all members of the OM have the same first master key. */
  requireSharedMasterKey(): Promise<void>;
  /** Brings the OM's lengths of the files that are open for hsync up to date, if it can. */
  settleFiles(): Promise<void>;
  /**
   * No block that is freed from now on is purged until the result is disposed, an hour has passed,
   * or the cluster is full.
   */
  holdBlocks(): Disposable;
}

export interface SiteLeader {
  /** Ends with the leadership. */
  run(): Promise<void>;
  /** Serves `describeSite` and `runSiteJob`. */
  handle(request: ControlRequest): Promise<unknown>;
}

export interface SiteService {
  lead(host: SiteHost): SiteLeader;
  /** Serves `probeSite`. */
  probe(args: unknown): Promise<unknown>;
}
