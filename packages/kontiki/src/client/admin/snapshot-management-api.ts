import { InvalidArgumentError } from '../../common/errors.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { RaftClientReply } from '../../protocol/requests.js';
import type { ClientCore } from '../client-core.js';
import type { CallOptions } from '../request-types.js';
import { signalOf } from '../request-types.js';
import { sendAdmin } from './admin-call.js';

export interface SnapshotOptions extends CallOptions {
  /** Takes a snapshot even if few entries were applied since the last one: a `creationGap` of 1. */
  readonly force?: boolean;
  /**
   * The number of entries that must have been applied since the last snapshot; 0 (the default) uses
   * the server's setting.
   */
  readonly creationGap?: number;
}

/** Manages the snapshots of one server, or of the leader. */
export class SnapshotManagementApi {
  readonly #core: ClientCore;
  readonly #serverId: RaftPeerId | undefined;

  /** @internal */
  constructor(core: ClientCore, serverId: RaftPeerId | undefined) {
    this.#core = core;
    this.#serverId = serverId;
  }

  /**
   * Asks the server to take a snapshot. The reply's log index is that of the new snapshot, or of
   * the previous one if too few entries were applied since. An attempt that the server does not
   * finish within `timeoutMs` counts as failed.
   */
  async create(timeoutMs: number, options?: SnapshotOptions): Promise<RaftClientReply> {
    const creationGap = options?.force === true ? 1 : (options?.creationGap ?? 0);
    if (!Number.isSafeInteger(creationGap) || creationGap < 0) {
      throw new InvalidArgumentError(`creationGap ${creationGap} is not a non-negative integer`);
    }
    return sendAdmin(this.#core, {
      operation: { kind: 'snapshotCreate', creationGap },
      serverId: this.#serverId,
      // Set even when a server is named, as in Ratis (spec: wire-grpc 2.4).
      toLeader: true,
      timeoutMs,
      signal: signalOf('snapshotManagement().create', options, {
        signal: 'signal',
        force: 'boolean',
        creationGap: 'number',
      }),
    });
  }

  /**
   * Has a follower replace its state with that of its leader. A server that compares no digests
   * only takes a snapshot, so `kontiki member resync` checks that first.
   *
   * @internal
   */
  replaceState(
    fromLeader: RaftPeerId,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<RaftClientReply> {
    const operation = { kind: 'snapshotCreate', creationGap: 0, fromLeader } as const;
    return sendAdmin(this.#core, {
      operation,
      serverId: this.#serverId,
      toLeader: false,
      timeoutMs,
      signal,
    });
  }
}
