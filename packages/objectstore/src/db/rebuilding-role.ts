import type { RaftServer, TlsOptions } from 'kontiki';
import { join } from 'kontiki/internal';
import { nodeAddressOf } from '../model/address.js';
import { messageOf, problemOf } from '../model/errors.js';
import { type ControlHandler, redirect } from '../rpc/control/control-protocol.js';
import type { ServiceRole } from '../rpc/role.js';
import { RELEASE_LEVEL } from './levels.js';
import type { Probe } from './member-probes.js';
import { markCorrupt } from './rebuild.js';
import { type DatabaseError, isCorrupt } from './records.js';
import type { ServiceContext } from './replicated-service.js';

export interface RebuildingRoleOptions {
  readonly name: 'om' | 'scm';
  readonly context: ServiceContext;
  /** Aborts when the node is told to stop. */
  readonly signal: AbortSignal;
  start(context: ServiceContext): Promise<ServiceRole>;
  /** Lets the handler answer for a member whose first start waits for a rebuild. */
  serveEarly(handle: ControlHandler): void;
}

/**
 * A member of the OM or the SCM that outlives the corruption of its database. It marks the
 * database and starts the member anew, which then rebuilds it. The node's other roles keep running,
 * and the member keeps its Raft log and its vote.
 */
export class RebuildingRole implements ServiceRole {
  readonly #options: RebuildingRoleOptions;
  readonly #closer = new AbortController();
  #tls: TlsOptions | undefined;
  /** While the member restarts, the closed one. */
  #role: ServiceRole | undefined;
  /** Set while the member restarts or is rebuilt. */
  #rebuild: { readonly cause: DatabaseError; readonly members: readonly string[] } | undefined;
  #restarting: Promise<void> | undefined;

  private constructor(options: RebuildingRoleOptions) {
    this.#options = options;
    this.#tls = options.context.tls;
  }

  static async start(options: RebuildingRoleOptions): Promise<ServiceRole> {
    const role = new RebuildingRole(options);
    await role.#start();
    return role;
  }

  get raft(): RaftServer {
    return this.#current().raft;
  }

  get policy(): ServiceRole['policy'] {
    return this.#current().policy;
  }

  get findings(): ServiceRole['findings'] {
    return this.#current().findings;
  }

  readonly handle: ControlHandler = (request) => {
    if (this.#rebuild === undefined) {
      // Another member can answer what this one failed to read.
      return this.#current()
        .handle(request)
        .catch((error) => Promise.reject(isCorrupt(error) ? redirect(error.message, []) : error));
    }
    if (request.method !== 'probeMember') return Promise.reject(this.#refusal(this.#rebuild.cause));
    const { node, runtime } = this.#options.context;
    return Promise.resolve({
      nodeId: node.id,
      level: RELEASE_LEVEL,
      wallTimeMs: runtime.clock.wallTimeMs(),
      appliedIndex: -1,
      problem: describeRebuild(this.#rebuild.cause),
    } satisfies Probe);
  };

  updateTls(tls: TlsOptions): void {
    if (this.#rebuild === undefined) this.#current().updateTls(tls);
    this.#tls = tls;
  }

  async close(): Promise<void> {
    this.#closer.abort();
    await this.#restarting;
    if (this.#rebuild === undefined) await this.#current().close();
  }

  #current(): ServiceRole {
    if (this.#role === undefined) throw new Error('the member has not started');
    return this.#role;
  }

  #refusal(cause: DatabaseError): Error {
    const { name, context } = this.#options;
    const member = `the ${name.toUpperCase()} member on ${context.node.address} does not serve`;
    return redirect(`${member}: ${describeRebuild(cause)}`, this.#rebuild?.members ?? []);
  }

  async #start(): Promise<void> {
    const { context, signal } = this.#options;
    const tls = this.#tls;
    let state: 'starting' | 'running' | 'given-up' = 'starting';
    let early: Error | undefined;
    const onFailure = (error: Error): void => {
      if (state === 'given-up') {
        context.logger.log('debug', `after the corruption: ${messageOf(error)}`);
      } else if (state === 'starting' && (early !== undefined || isCorrupt(error))) {
        early ??= error;
      } else if (isCorrupt(error) && this.#restart(error)) {
        state = 'given-up';
      } else {
        context.onFailure(error);
      }
    };
    const role = await this.#options.start({
      ...context,
      tls,
      onFailure,
      rebuilds: {
        signal: AbortSignal.any([signal, this.#closer.signal]),
        onStart: (cause, members) => {
          this.#rebuild = { cause, members };
          if (this.#role === undefined) this.#options.serveEarly(this.handle);
        },
      },
    });
    this.#role = role;
    this.#rebuild = undefined;
    state = 'running';
    if (this.#tls !== undefined && this.#tls !== tls) role.updateTls(this.#tls);
    if (early !== undefined) onFailure(early);
  }

  /** False if there is nobody to copy from. The database is then not even marked. */
  #restart(cause: DatabaseError): boolean {
    const { name, context } = this.#options;
    const role = this.#current();
    const { raft } = role;
    const peers = raft.groupIds.flatMap((id) => raft.findDivision(id)?.group.peers ?? []);
    if (this.#closer.signal.aborted || peers.every(({ id }) => id === raft.id)) return false;
    const members = peers.map(({ address }) => nodeAddressOf(address, `${name}Raft`));
    this.#rebuild = { cause, members };
    const restart = async (): Promise<void> => {
      try {
        await markCorrupt(context.fileSystem, join(context.directory, 'db'), cause);
      } finally {
        // It cannot take its last snapshot. Whatever else stays open fails the next start.
        await role.close().catch((error) => context.logger.log('debug', messageOf(error)));
      }
      if (!this.#closer.signal.aborted) await this.#start();
    };
    // Raft must not be closed from within its own call.
    this.#restarting = Promise.resolve(this.#restarting)
      .then(restart)
      .catch((error: Error) => {
        const isStopping = this.#closer.signal.aborted || this.#options.signal.aborted;
        if (isStopping) context.logger.log('debug', `the rebuild has ended: ${messageOf(error)}`);
        else context.onFailure(error);
      });
    return true;
  }
}

function describeRebuild(cause: DatabaseError): string {
  return `it is being rebuilt from the other members, because ${problemOf(cause)}`;
}
