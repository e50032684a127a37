import { toError } from '../../common/errors.js';
import type { EngineCommand } from '../../core/commands.js';
import type { LogEntry } from '../../proto/wire/types.js';
import { allPeers, type RaftConfiguration } from '../../protocol/configuration.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import type { StateMachineEvents } from '../../statemachine/types.js';
import { notifyStateMachine } from '../apply/state-machine-events.js';
import { roleInfoOf } from '../shared/role-info.js';
import type { CommandEvents } from './command-runner.js';
import type { DivisionComponents } from './division-components.js';
import type { CoreEnvironment, DivisionContext } from './division-context.js';

type Host = Pick<CoreEnvironment, 'closeDivision' | 'leadershipLost'>;

/** Handles the engine's commands that concern a division as a whole, such as changes of role. */
export class EngineEvents implements CommandEvents {
  readonly #parts: DivisionContext;
  readonly #components: DivisionComponents;
  readonly #host: Host;
  #wasLeader = false;
  #isClosing = false;

  constructor(parts: DivisionContext, components: DivisionComponents, host: Host) {
    this.#parts = parts;
    this.#components = components;
    this.#host = host;
  }

  /** True once the engine is closed. */
  get isClosing(): boolean {
    return this.#isClosing;
  }

  /** Closes the engine, and ends the leadership if there is one. */
  close(): void {
    const { engine, nowMs, submit } = this.#parts;
    this.#isClosing = true;
    submit(() => engine.close(nowMs()));
    this.#releaseLeadership();
  }

  /** Discards the stored snapshot configuration when an older one comes back into force. */
  configurationInForce(configuration: RaftConfiguration): void {
    const { storage, fail } = this.#parts;
    if (configuration.index >= storage.toldIndex) return;
    storage.persistTold(undefined).catch((error) => fail(toError(error)));
  }

  truncated(index: number): void {
    this.#components.truncated(index);
  }

  /** No member could provide the data stream of this entry. */
  dropUnflushed(entry: LogEntry): void {
    const { engine, log, logger, nowMs, submit } = this.#parts;
    submit(() => {
      const generation = this.#isClosing ? undefined : engine.dropUnflushed(entry, nowMs());
      if (generation === undefined) return;
      const text = `drops the unacknowledged entries from ${entry.index} on`;
      logger.log('warn', `${text}: their data stream cannot be fetched, and their leader is gone`);
      this.truncated(entry.index);
      log.truncate(entry.index, generation);
      this.generationChanged(generation);
    });
  }

  generationChanged(generation: number): void {
    this.#components.writes.generation = generation;
  }

  roleChanged(command: EngineCommand & { kind: 'roleChanged' }): void {
    // Closing is logged separately.
    if (!this.#isClosing) {
      this.#parts.operatorLog.roleChanged(command.role, command.term, command.stepDownReason);
    }
    this.#parts.meter.roleChanged(command.role);
    this.#releaseLeadership();
    if (command.role !== RaftPeerRole.LEADER) return;
    this.#wasLeader = true;
    this.#components.writes.leadershipGained();
  }

  leaderChanged(leaderId: string | undefined): void {
    if (leaderId === undefined) return;
    this.#components.reads.remote.leaderChanged(leaderId);
    const { selfId, memberId, engine, operatorLog } = this.#parts;
    if (leaderId !== selfId) operatorLog.follows(leaderId, engine.currentTerm);
    this.#notify((events) => events.notifyLeaderChanged?.(memberId, leaderId));
  }

  leaderReady(): void {
    this.#notify((events) => events.notifyLeaderReady?.());
  }

  becameRunning(): void {
    this.#parts.logger.log('debug', 'takes part in the group');
  }

  entriesTaken(): void {
    this.#components.installs.entriesTaken();
  }

  extendedNoLeader(): void {
    this.#parts.operatorLog.noLeaderForLong();
    this.#notify((events) => events.notifyExtendedNoLeader?.(roleInfoOf(this.#parts)));
  }

  followerSlow(peerId: string): void {
    const peer = allPeers(this.#parts.engine.configuration).find((one) => one.id === peerId);
    if (peer === undefined) return;
    this.#notify((events) => events.notifyFollowerSlowness?.(roleInfoOf(this.#parts), peer));
  }

  closeDivision(reason: string): void {
    this.#host.closeDivision(reason);
  }

  /** Fails all requests pending on this leader, once per leadership (spec: consensus 3.12). */
  #releaseLeadership(): void {
    if (!this.#wasLeader) return;
    this.#wasLeader = false;
    const { readBase, writes, watches, requests } = this.#components;
    readBase.flush();
    const { replies, engine, isRunning } = this.#parts;
    const transactions = writes.leadershipLost();
    this.#notify((events) => events.notifyNotLeader?.(transactions));
    watches.failAll(replies.notLeader(isRunning(), engine.leaderId, engine.configuration));
    requests.leadershipLost();
    this.#host.leadershipLost();
  }

  #notify(callback: (events: StateMachineEvents) => void): void {
    notifyStateMachine(this.#parts, callback);
  }
}
