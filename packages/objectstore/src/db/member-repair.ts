import type { RaftStorage } from 'kontiki';
import { join } from 'kontiki/internal';
import * as v from 'valibot';
import { Scheduler } from '../common/scheduler.js';
import { nodeAddressOf } from '../model/address.js';
import type { NodeRef } from '../model/blocks.js';
import type { Connections } from '../rpc/control/connections.js';
import { parser } from '../rpc/control/parse.js';
import type { RoleContext } from '../rpc/role.js';
import type { CopyPage } from './copy.js';
import {
  DigestComparison,
  type DigestComparisonDependencies,
  type DigestReply,
} from './digest-comparison.js';
import type { LogStart } from './log-start.js';
import { rebuild } from './rebuild.js';
import type { DatabaseError } from './records.js';
import { type EngineChoice, storageOf } from './storage.js';

export interface RepairContext extends RoleContext, EngineChoice {
  /** The group's first members. Empty on a node that joined later, and waits to be added. */
  readonly founders: readonly NodeRef[];
  readonly connections: Pick<Connections, 'send'>;
  readonly settings?: { readonly digestIntervalMs?: number | undefined } | undefined;
  /** Without it, a corrupt database fails the start. `RebuildingRole` sets it. */
  readonly rebuilds?: {
    readonly signal: AbortSignal;
    onStart(cause: DatabaseError, members: readonly string[]): void;
  };
}

const DIGEST_INTERVAL_MS = 60 * 60_000;
const COPY_TIMEOUT_MS = 30_000;
const CALL_TIMEOUT_MS = 2000;

const parseDigest = parser<{ nodeId: string; index: number }>(
  v.object({ nodeId: v.string(), index: v.pipe(v.number(), v.safeInteger(), v.minValue(0)) }),
);

/** The calls between members by which they find a wrong database, and copy a right one. */
export class MemberRepair {
  readonly digests: DigestComparison;
  readonly #name: 'om' | 'scm';
  readonly #context: RepairContext;

  constructor(
    name: 'om' | 'scm',
    context: RepairContext,
    member: Pick<DigestComparisonDependencies, 'state' | 'voters'>,
  ) {
    const { node, runtime, logger, settings, scheduler = new Scheduler(runtime) } = context;
    this.#name = name;
    this.#context = context;
    this.digests = new DigestComparison({
      ...member,
      nodeId: node.id,
      runtime,
      logger,
      task: scheduler.task('digest'),
      intervalMs: settings?.digestIntervalMs ?? DIGEST_INTERVAL_MS,
      ask: ({ id: nodeId, address }, index, signal) =>
        this.#send<DigestReply>(address, 'getDigest', { nodeId, index }, CALL_TIMEOUT_MS, signal),
    });
  }

  /** Serves `getDigest`. A node that has taken a member's address does not vote for it. */
  getDigest(args: unknown): DigestReply {
    const { nodeId, index } = parseDigest(args);
    return nodeId === this.#context.node.id ? this.digests.reply(index) : { state: 'none' };
  }

  /** Starts a copy of a member's database, and returns the function that fetches its pages. */
  async startCopy(address: string, signal?: AbortSignal): Promise<() => Promise<CopyPage>> {
    const copyId = Buffer.from(this.#context.runtime.random.bytes(12)).toString('base64url');
    await this.#send(address, 'startCopy', { copyId }, COPY_TIMEOUT_MS, signal);
    return () => this.#send<CopyPage>(address, 'continueCopy', { copyId }, COPY_TIMEOUT_MS, signal);
  }

  async rebuild(cause: DatabaseError, raft: RaftStorage, logStart: LogStart): Promise<void> {
    const { rebuilds, node, directory, runtime, logger } = this.#context;
    if (rebuilds === undefined) throw cause;
    const { signal } = rebuilds;
    const members = await this.#storedMembers(raft);
    const sources = members.filter(({ id }) => id !== node.id);
    rebuilds.onStart(
      cause,
      members.map(({ address }) => address),
    );
    // Only a leader replies. Why a member does not is learnt from the attempt to copy it.
    const isLeader = (address: string): Promise<boolean> =>
      this.#send(address, 'getMembers', {}, CALL_TIMEOUT_MS, signal).then(
        () => true,
        () => false,
      );
    const deps = {
      directory: join(directory, 'db'),
      storage: storageOf(this.#context),
      runtime,
      logger,
      signal,
      isLeader,
      startCopy: (address: string) => this.startCopy(address, signal),
    };
    // The copy may be ahead of the log, and hide a change of the configuration from Raft.
    await rebuild(deps, {
      cause,
      sources,
      logStart,
      beforeInstall: () => raft.persistFetching(true),
    });
  }

  async #storedMembers(raft: RaftStorage): Promise<readonly NodeRef[]> {
    const stored = (await raft.readConfiguration())?.configuration.cur;
    if (stored === undefined) return this.#context.founders;
    return [...stored.voters, ...stored.listeners].map(({ id, address }) => ({
      id,
      address: nodeAddressOf(address, `${this.#name}Raft`),
    }));
  }

  #send<Result>(
    address: string,
    method: string,
    args: object,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Result> {
    const { clusterId, connections } = this.#context;
    const request = { clusterId, service: this.#name, method, requestId: '-', args };
    return connections.send(address, request, timeoutMs, signal) as Promise<Result>;
  }
}
