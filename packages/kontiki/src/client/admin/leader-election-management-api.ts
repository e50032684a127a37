import type { RaftPeerId } from '../../protocol/ids.js';
import type { AdminOperation, RaftClientReply } from '../../protocol/requests.js';
import type { ClientCore } from '../client-core.js';
import type { CallOptions } from '../request-types.js';
import { signalOf } from '../request-types.js';
import { sendAdmin } from './admin-call.js';

/** Controls whether one server may start elections. */
export class LeaderElectionManagementApi {
  readonly #core: ClientCore;
  readonly #serverId: RaftPeerId;

  /** @internal */
  constructor(core: ClientCore, serverId: RaftPeerId) {
    this.#core = core;
    this.#serverId = serverId;
  }

  /** Stops the server from starting elections until `resume` is called. */
  pause(options?: CallOptions): Promise<RaftClientReply> {
    return this.#send({ kind: 'electionPause' }, options);
  }

  resume(options?: CallOptions): Promise<RaftClientReply> {
    return this.#send({ kind: 'electionResume' }, options);
  }

  #send(operation: AdminOperation, options: CallOptions | undefined): Promise<RaftClientReply> {
    return sendAdmin(this.#core, {
      operation,
      serverId: this.#serverId,
      toLeader: false,
      signal: signalOf('leaderElectionManagement()', options),
    });
  }
}
