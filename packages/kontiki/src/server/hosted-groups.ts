import { InvalidArgumentError, messageOf } from '../common/errors.js';
import { withEvent } from '../common/log-events.js';
import type { Logger } from '../common/logger.js';
import type { Timers } from '../common/runtime.js';
import {
  AlreadyExistsException,
  GroupMismatchException,
  IllegalArgumentException,
} from '../protocol/exceptions.js';
import { createGroup, type RaftGroup } from '../protocol/group.js';
import { RaftGroupId, type RaftPeerId } from '../protocol/ids.js';
import type { VirtualFileSystem } from '../runtime/index.js';
import type { StateMachine, StateMachineRegistry } from '../statemachine/types.js';
import { finishRemovals, OtherHistoryError } from '../storage/index.js';
import type { StartupOption } from '../storage/types.js';
import type { Division } from './division/division.js';
import type { DivisionOptions } from './division/division-options.js';
import { removeDivision } from './remove-division.js';
import type { ServerConfig } from './shared/server-config.js';

/** The options in which the divisions of one server differ. */
export type OwnOptions = Pick<
  DivisionOptions,
  'group' | 'startupOption' | 'keepsPeers' | 'stateMachine'
>;

export interface HostedGroupsDependencies {
  readonly serverId: RaftPeerId;
  readonly config: Pick<ServerConfig, 'storageDirs' | 'removedGroupsDir' | 'closeTimeoutMs'>;
  readonly fileSystem: VirtualFileSystem;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly registry: StateMachineRegistry;
  createDivision(own: OwnOptions): Division;
  /** Throws once the server is closing. */
  checkOpen(): void;
}

/** The divisions of a server: those it starts with, and those added and removed while it runs. */
export class HostedGroups {
  readonly #deps: HostedGroupsDependencies;
  readonly #divisions = new Map<string, Division>();
  readonly #usedMachines = new WeakSet<StateMachine>();
  /** Pending additions by group id. Additions of the same group run one at a time. */
  readonly #additions = new Map<string, Promise<void>>();
  /** Pending removals by group id. A new division must not open a directory being removed. */
  readonly #removals = new Map<string, Promise<void>>();

  constructor(deps: HostedGroupsDependencies) {
    this.#deps = deps;
  }

  get size(): number {
    return this.#divisions.size;
  }

  /** The additions and removals in flight. They never reject. */
  get pending(): Promise<void>[] {
    return [...this.#additions.values(), ...this.#removals.values()];
  }

  values(): IterableIterator<Division> {
    return this.#divisions.values();
  }

  find(groupId: RaftGroupId): Division | undefined {
    return this.#divisions.get(groupId.uuid);
  }

  /** Completes the removals that a crash interrupted. */
  finishRemovals(): Promise<void> {
    return finishRemovals(this.#deps.config.storageDirs, this.#removal());
  }

  /** Hosts the given groups and those with the UUIDs `onDisk`, without starting them. */
  register(
    groups: readonly RaftGroup[],
    onDisk: readonly string[],
    option: StartupOption | 'AUTO',
  ): void {
    for (const group of groups) {
      const found = onDisk.includes(group.groupId.uuid) ? 'RECOVER' : 'FORMAT';
      const startupOption = option === 'AUTO' ? found : option;
      this.#host(group, startupOption, this.#machineFor(group.groupId));
    }
    for (const uuid of onDisk) this.#registerFound(RaftGroupId.parse(uuid));
  }

  /** See `RaftServer.addGroup`. */
  async add(group: RaftGroup, format: boolean): Promise<void> {
    const { uuid } = group.groupId;
    const before = this.#additions.get(uuid) ?? Promise.resolve();
    const addition = before.then(() => this.#add(group, format ? 'FORMAT' : 'RECOVER'));
    const end = addition.catch(() => undefined); // reported to the caller below
    this.#additions.set(uuid, end);
    try {
      await addition;
    } finally {
      if (this.#additions.get(uuid) === end) this.#additions.delete(uuid);
    }
  }

  /** See `RaftServer.removeGroup`. */
  async remove(
    groupId: RaftGroupId,
    options: { readonly deleteDirectory: boolean; readonly renameDirectory: boolean },
  ): Promise<void> {
    const division = this.find(groupId);
    if (division === undefined) {
      throw new GroupMismatchException(`${this.#deps.serverId}: Group ${groupId} not found.`);
    }
    const { uuid } = groupId;
    this.#divisions.delete(uuid);
    const { closeTimeoutMs } = this.#deps.config;
    const deps = { ...this.#removal(), timers: this.#deps.timers, closeTimeoutMs };
    const removal = removeDivision(division, options, deps).catch((error: unknown) => {
      // The group would reappear at the next start, so keep it listed to allow a retry.
      if (division.storageDirectory !== undefined) this.#divisions.set(uuid, division);
      throw error;
    });
    this.#removals.set(
      uuid,
      removal.catch(() => undefined), // reported to the caller below
    );
    try {
      await removal;
    } finally {
      this.#removals.delete(uuid);
    }
  }

  /**
   * A group that is removed while starting does not fail the server's start. Neither does one that
   * was stopped for its history, if there are others: they kept running when it stopped.
   */
  async startRegistered(division: Division): Promise<void> {
    try {
      await division.start();
    } catch (error) {
      if (error instanceof OtherHistoryError && this.size > 1) {
        this.#deps.logger.log('error', `${division.memberId} does not start: ${error.message}`);
        return;
      }
      if (this.find(division.groupId) === division) throw error;
      const text = `${division.memberId} was removed while it started: ${messageOf(error)}`;
      this.#deps.logger.log('info', text);
    }
  }

  /** Hosts a group found only on disk, using its stored configuration (spec: M-2). */
  #registerFound(groupId: RaftGroupId): void {
    if (this.#divisions.has(groupId.uuid)) return;
    const stateMachine = this.#newMachine(groupId);
    if (stateMachine === undefined) {
      const what = `${groupId} is on disk, but there is no state machine for it`;
      const problem = `${what}, so it is not served`;
      const flag = `--raftGroup ${groupId.uuid}, or "group" in startNode`;
      const next = `If it is the group that you mean, start with its id (${flag})`;
      this.#deps.logger.log(
        'warn',
        `${problem}. ${next}`,
        withEvent({ code: 'advice-given', problem }),
      );
      return;
    }
    this.#host(createGroup(groupId, []), 'RECOVER', stateMachine);
  }

  #machineFor(groupId: RaftGroupId): StateMachine {
    const stateMachine = this.#newMachine(groupId);
    if (stateMachine !== undefined) return stateMachine;
    throw new IllegalArgumentException(`there is no state machine for ${groupId}`);
  }

  /** Refuses a used state machine, which may hold the state of another or a removed group. */
  #newMachine(groupId: RaftGroupId): StateMachine | undefined {
    const stateMachine = this.#deps.registry(groupId);
    if (stateMachine === undefined || !this.#usedMachines.has(stateMachine)) return stateMachine;
    throw new InvalidArgumentError(
      `the state machine for ${groupId} has served a group before: give the server a ` +
        '`stateMachineRegistry` that makes a new one each time',
    );
  }

  #host(
    group: RaftGroup,
    startupOption: StartupOption,
    stateMachine: StateMachine,
    keepsPeers = false,
  ): Division {
    this.#usedMachines.add(stateMachine);
    const division = this.#deps.createDivision({ group, startupOption, keepsPeers, stateMachine });
    this.#divisions.set(group.groupId.uuid, division);
    return division;
  }

  async #add(group: RaftGroup, startupOption: StartupOption): Promise<void> {
    const { groupId } = group;
    await this.#removals.get(groupId.uuid);
    this.#deps.checkOpen();
    const existing = this.find(groupId);
    if (existing !== undefined && !existing.isHalfMade) {
      throw new AlreadyExistsException(`${this.#deps.serverId}: ${groupId} already exists.`);
    }
    // Get the state machine first: if there is none, keep the existing division, which may be
    // waiting for its first leader.
    const stateMachine = this.#machineFor(groupId);
    if (existing !== undefined) {
      await this.remove(groupId, { deleteDirectory: true, renameDirectory: false });
      this.#deps.checkOpen();
    }
    const division = this.#host(group, startupOption, stateMachine, true);
    try {
      await division.start();
    } catch (error) {
      this.#divisions.delete(groupId.uuid);
      // The state machine was never initialized, so it can be reused.
      if (division.storageDirectory === undefined) this.#usedMachines.delete(stateMachine);
      throw error;
    }
  }

  #removal() {
    const { removedGroupsDir: removedGroupsDirectory } = this.#deps.config;
    return { fs: this.#deps.fileSystem, logger: this.#deps.logger, removedGroupsDirectory };
  }
}
