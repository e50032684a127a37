import type { RaftServer, Timer } from 'kontiki';
import { join } from 'kontiki/internal';
import * as v from 'valibot';
import { nodeAddressOf, parseAddress } from '../model/address.js';
import type { NodeRef } from '../model/blocks.js';
import { fromErrorRecord, messageOf, type StoreError } from '../model/errors.js';
import type { GroupMembers } from '../rpc/api/group-api.js';
import { upgradeNeeded } from '../rpc/api/upgrade.js';
import type { ControlRequest } from '../rpc/control/control-protocol.js';
import { parser } from '../rpc/control/parse.js';
import type { ArgsOf, MethodName, ResultOf } from '../rpc/control/service.js';
import type { PeekedQuery, ServiceGroup } from '../rpc/transport.js';
import { CopySource } from './copy.js';
import type { Database, DatabaseOptions } from './database.js';
import type { Query, ServiceDefinition } from './definition.js';
import {
  type AnyCommand,
  type CommandResult,
  findMethod,
  type LoggedCommand,
  prefetch,
  unknownMethod,
} from './executor.js';
import { GroupLeader, type Leadership } from './group-leader.js';
import { levelOf, RELEASE_LEVEL } from './levels.js';
import { noteLogCreated, refuseWithoutLog } from './lost-log.js';
import type { Probe } from './member-probes.js';
import { MemberRepair, type RepairContext } from './member-repair.js';
import { APPLIED } from './positions.js';
import { RaftMember } from './raft-member.js';
import { DatabaseError } from './records.js';
import { DatabaseStateMachine } from './state-machine.js';
import { storageOf } from './storage.js';

/** What a node gives its OM and its SCM. */
export interface ServiceContext extends RepairContext {
  readonly stamps?: DatabaseOptions['stamps'];
  /** See `Probe.shortOfSpace`. */
  shortOfSpace?(): string | undefined;
}

/** A member that hangs is shown as it last was, so that the call ends in good time. */
const FRESH_PROBE_MS = 500;
const HEALTH_CHECK_MS = 1000;

const parseCopy = parser<{ copyId: string }>(v.object({ copyId: v.string() }));
const uuid = v.pipe(v.string(), v.uuid());
const parseAdd = parser<{ node: NodeRef }>(
  v.object({ node: v.object({ id: uuid, address: v.string() }) }),
);
const parseMembers = parser<{ isFresh?: boolean }>(v.object({ isFresh: v.optional(v.boolean()) }));
const parseRemove = parser<{ nodeId: string }>(v.object({ nodeId: uuid }));

/** One member of a service: a Raft server, its database, and the methods of the definition. */
export class ReplicatedService<CommandApi, QueryApi> {
  readonly #definition: ServiceDefinition<CommandApi, QueryApi>;
  readonly #context: ServiceContext;
  readonly #group: ServiceGroup;
  readonly #machine: DatabaseStateMachine;
  readonly #member: RaftMember;
  readonly #copies: CopySource;
  readonly #repair: MemberRepair;
  readonly #lead: (leadership: Leadership) => Promise<void>;
  /** By request id. A retry joins its first attempt, so as not to lengthen a long queue. */
  #running = new Map<string, Promise<unknown>>();
  #leader: GroupLeader | undefined;
  #leading: Promise<unknown> = Promise.resolve();
  #healthCheck: Timer | undefined;
  #isClosed = false;

  /**
   * `lead` runs for each term in which this member leads, once it has applied all earlier entries.
   * It returns when its signal aborts; a rejection before that stops the node.
   */
  constructor(
    definition: ServiceDefinition<CommandApi, QueryApi>,
    context: ServiceContext,
    lead: (leadership: Leadership) => Promise<void>,
  ) {
    const { directory, runtime, logger, founders } = context;
    this.#definition = definition;
    this.#context = context;
    this.#group = { service: definition.name, clusterId: context.clusterId };
    this.#lead = lead;
    this.#copies = new CopySource(runtime);
    this.#repair = new MemberRepair(definition.name, context, {
      state: () => this.#machine.state,
      voters: () => this.#member.roster.voters,
    });
    this.#machine = new DatabaseStateMachine({
      definition,
      directory: join(directory, 'db'),
      storage: storageOf(context),
      runtime,
      logger,
      stamps: context.stamps,
      startCopy: (address) =>
        this.#repair.startCopy(nodeAddressOf(address, `${definition.name}Raft`)),
      rebuild: (cause, storage, logStart) => this.#repair.rebuild(cause, storage, logStart),
      beforeCommand: (index, timeMs) => {
        runtime.observeApply?.(this.#group, index);
        this.#repair.digests.beforeCommand(index, timeMs);
      },
      onLeadership: (isLeader) => this.#setLeadership(isLeader),
      onFailure: (error) => context.onFailure(error),
    });
    this.#member = new RaftMember(definition.name, context, founders, this.#machine);
    runtime.observeMember?.(this.#group, (request) => this.#peek(request));
  }

  get raft(): RaftServer {
    return this.#member.server;
  }

  /** This member's state, which may be behind. Do not keep it: a copy replaces it. */
  get database(): Database {
    return this.#machine.database;
  }

  get databaseIfOpen(): Database | undefined {
    return this.#machine.state?.database;
  }

  /** The members, as this one knows them. */
  get members(): readonly NodeRef[] {
    return this.#member.members;
  }

  get voters(): readonly NodeRef[] {
    return this.#member.roster.voters;
  }

  async start(): Promise<void> {
    const { fileSystem, directory } = this.#context;
    const roots = this.raft.properties.get('raft.server.storage.dir');
    const logs = roots.map((root) => `${root}/${this.#member.groupId.uuid}`);
    await refuseWithoutLog(fileSystem, directory, logs);
    await this.raft.start();
    await noteLogCreated(fileSystem, directory, logs);
    this.#repair.digests.start();
    this.#checkHealth();
  }

  /** Executes a command or a query in process. A command is redirected unless this one leads. */
  call<Name extends MethodName<CommandApi & QueryApi>>(
    method: Name,
    args: ArgsOf<CommandApi & QueryApi, Name>,
  ): Promise<ResultOf<CommandApi & QueryApi, Name>> {
    const { name: service } = this.#definition;
    const reply = this.handle({ service, method, args, requestId: this.#randomId() });
    return reply as Promise<ResultOf<CommandApi & QueryApi, Name>>;
  }

  isCommand(method: string): boolean {
    return findMethod(this.#definition.commands, method) !== undefined;
  }

  /** Serves the definition's methods and those of `GroupApi`. */
  async handle(request: ControlRequest): Promise<unknown> {
    const { method, args, requestId, onRead, isParsed } = request;
    const query = findMethod<Query<unknown, unknown>>(this.#definition.queries, method);
    if (query !== undefined) {
      return await this.#query(query, isParsed ? args : query.parse(args), onRead);
    }
    const command = findMethod<AnyCommand>(this.#definition.commands, method);
    if (command === undefined) return await this.#handleGroupMethod(method, args);
    const parsed = isParsed ? args : command.parse(args);
    this.#requireLeader();
    const running = this.#running;
    const reply =
      running.get(requestId) ??
      this.#submit(command, parsed, request).finally(() => running.delete(requestId));
    running.set(requestId, reply);
    return await reply;
  }

  /** See `RaftMember.barrier`. */
  barrier(): Promise<void> {
    return this.#member.barrier();
  }

  /** The error that sends a caller to the leader. */
  notLeader(): StoreError {
    return this.#member.notLeader();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#healthCheck?.cancel();
    this.#setLeadership(false);
    await this.#repair.digests.close();
    await this.#copies.close();
    await this.raft.close();
    await this.#leading;
  }

  async #submit(command: AnyCommand, parsed: unknown, request: ControlRequest) {
    const { method, requestId } = request;
    const loading = prefetch(this.database, command, { requestId, args: parsed });
    if (command.prefetch !== undefined) await loading;
    const leader = this.#requireLeader();
    const { level } = leader;
    const { since = 1 } = command;
    if (level < (typeof since === 'number' ? since : since(parsed))) {
      const what = typeof since === 'number' ? method : `this ${method}`;
      throw upgradeNeeded(this.#definition.name, what);
    }
    const prepared = command.prepare === undefined ? undefined : await command.prepare(parsed);
    const logged: LoggedCommand = {
      version: level,
      requestId,
      timeMs: Math.floor(leader.timeMs()),
      method,
      args: command.conceal?.(parsed, this.database) ?? parsed,
      prepared,
    };
    const argsText = logged.args === request.args ? request.argsText : undefined;
    const submission = this.#machine.submitted.add(logged, argsText);
    await this.#member.write(submission.entry);
    const stored = submission.reply;
    if (stored === undefined) throw this.#member.notLeader('the command has no result here');
    // A caller on this thread gets objects of its own, with the values that any other would get.
    const reply: CommandResult = request.argsText ? stored : JSON.parse(JSON.stringify(stored));
    if ('error' in reply) throw fromErrorRecord(reply.error);
    return reply.result;
  }

  async #query(
    query: Query<unknown, unknown>,
    args: unknown,
    onRead: ControlRequest['onRead'],
  ): Promise<unknown> {
    const observeState = this.#context.runtime.observeQuery?.(this.#group);
    await this.#member.barrier();
    try {
      return await this.database.read((reader) => {
        // Through `reader`, the observer would make every write outdate all kept lookups.
        observeState?.(this.database.get(APPLIED, '')?.index ?? -1);
        return query.run(reader, args);
      }, onRead);
    } catch (error) {
      // Another member can reply.
      throw error instanceof DatabaseError ? this.#member.notLeader(error.message) : error;
    }
  }

  /** Runs a query without a barrier. */
  #peek({ method, args }: ControlRequest): PeekedQuery {
    const query = findMethod<Query<unknown, unknown>>(this.#definition.queries, method);
    if (query === undefined) throw unknownMethod(this.#definition.name, method);
    const index = this.database.get(APPLIED, '')?.index ?? -1;
    return { index, result: this.database.read((reader) => query.run(reader, query.parse(args))) };
  }

  async #handleGroupMethod(method: string, args: unknown): Promise<unknown> {
    switch (method) {
      case 'startCopy':
        await this.#copies.start(parseCopy(args).copyId, this.#machine.upToDate());
        return {};
      case 'continueCopy':
        return await this.#copies.next(parseCopy(args).copyId);
      case 'flushDatabase':
        await this.#machine.upToDate().flush();
        return {};
      case 'getDigest':
        return this.#repair.getDigest(args);
      case 'probeMember':
        return this.#describe();
      case 'catchUp': {
        await this.barrier();
        const failure = this.#member.division?.failure;
        if (failure !== undefined) throw failure;
        return {};
      }
      case 'getMembers': {
        const { probes } = this.#requireLeader();
        if (parseMembers(args).isFresh === true) {
          await Promise.all([probes.within(FRESH_PROBE_MS, probes.probeAfresh()), this.barrier()]);
        }
        const { members, groupId } = this.#member;
        const group = { groupId: groupId.uuid, leaderId: this.raft.id, members };
        return { ...group, states: probes.states } satisfies GroupMembers;
      }
      case 'addMember': {
        const { node } = parseAdd(args);
        parseAddress(node.address);
        await this.#requireLeader().membership.add(node);
        return {};
      }
      case 'checkRemoval':
        await this.#requireLeader().membership.checkRemoval(parseRemove(args).nodeId);
        return {};
      case 'removeMember':
        await this.#requireLeader().membership.remove(parseRemove(args).nodeId);
        return {};
      default:
        throw unknownMethod(this.#definition.name, method);
    }
  }

  #describe(): Probe {
    const { division } = this.#member;
    const hasLeft = division === undefined || division.hasLeft;
    return {
      nodeId: this.raft.id,
      level: RELEASE_LEVEL,
      wallTimeMs: this.#context.runtime.clock.wallTimeMs(),
      appliedIndex: division?.appliedIndex ?? -1,
      problem:
        division?.failure?.message ??
        (hasLeft ? 'it has left the group' : this.#repair.digests.dispute),
      shortOfSpace: this.#context.shortOfSpace?.(),
    };
  }

  #requireLeader(): GroupLeader {
    if (this.#leader?.isReady !== true) throw this.notLeader();
    return this.#leader;
  }

  #setLeadership(isLeader: boolean): void {
    this.#leader?.end();
    this.#running = new Map();
    this.#leader = undefined;
    const { division } = this.#member;
    if (!isLeader || this.#isClosed || division === undefined) return;
    const leader = new GroupLeader({
      name: this.#definition.name,
      context: this.#context,
      member: this.#member,
      division,
      own: () => this.#describe(),
      storedLevel: () => levelOf(this.database),
    });
    this.#leader = leader;
    // Raft must not be called from within its own event.
    const leading = Promise.resolve()
      .then(() => leader.run(this.#lead))
      .catch((error: Error) => {
        if (!leader.signal.aborted) this.#context.onFailure(error);
        else this.#context.logger.log('debug', `after stepping down: ${messageOf(error)}`);
      });
    this.#leading = Promise.all([this.#leading, leading]);
  }

  /** Raft closes a group that it cannot serve, and keeps the server running. */
  #checkHealth(): void {
    if (this.#isClosed) return;
    const failure = this.#member.division?.failure;
    if (failure !== undefined) {
      this.#context.onFailure(failure);
      return;
    }
    const { timers } = this.#context.runtime;
    this.#healthCheck = timers.schedule(HEALTH_CHECK_MS, () => this.#checkHealth(), true);
  }

  #randomId(): string {
    return Buffer.from(this.#context.runtime.random.bytes(12)).toString('base64url');
  }
}
