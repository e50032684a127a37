import { AssertionFailedError, messageOf, toError } from '../../common/errors.js';
import type { EngineCommand } from '../../core/commands.js';
import type { EntryHeader } from '../../core/messages.js';
import type { RaftEngine } from '../../core/types.js';
import { createConfigurationEntry, createMetadataEntry } from '../../proto/wire/index.js';
import { EntryKind, type LogEntry } from '../../proto/wire/types.js';
import type { RaftConfiguration } from '../../protocol/configuration.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { RaftLog, RaftStorage } from '../../storage/types.js';
import type { Updater } from '../apply/updater.js';
import type { ReadRequests } from '../read/read-requests.js';
import type { AppendRequests } from '../replication/append-requests.js';
import type { Appenders } from '../replication/appenders.js';
import type { Membership } from '../replication/membership.js';
import type { Votes } from '../replication/votes.js';
import type { CommitInfos } from '../shared/commit-infos.js';
import type { DivisionMeter } from '../telemetry/division-meter.js';

/** The components that execute engine commands. */
export interface CommandTargets {
  readonly appends: AppendRequests;
  readonly appenders: Appenders;
  readonly votes: Votes;
  readonly membership: Membership;
  readonly reads: ReadRequests;
  readonly updater: Updater;
  readonly events: CommandEvents;
}

/** Commands that concern the division as a whole. */
export interface CommandEvents {
  truncated(index: number): void;
  generationChanged(generation: number): void;
  roleChanged(command: EngineCommand & { kind: 'roleChanged' }): void;
  leaderChanged(leaderId: string | undefined): void;
  leaderReady(): void;
  configurationInForce(configuration: RaftConfiguration): void;
  becameRunning(): void;
  extendedNoLeader(): void;
  /** Entries from a leader were appended to the log. */
  entriesTaken(): void;
  followerSlow(peerId: string): void;
  closeDivision(reason: string): void;
}

/** What `CommandRunner` uses of its division. */
export interface CommandRunnerDependencies {
  readonly selfId: RaftPeerId;
  readonly meter: Pick<DivisionMeter, 'probe'>;
  readonly storage: Pick<RaftStorage, 'persistMetadata'>;
  readonly log: Pick<RaftLog, 'append' | 'truncate'>;
  readonly engine: Pick<RaftEngine, 'onLogFailed' | 'onMetadataPersisted'>;
  readonly commitInfos: Pick<CommitInfos, 'setConfiguration' | 'update'>;
  nowMs(): number;
  submit(input: () => void): boolean;
  fail(error: Error): void;
}

/** Executes the engine's commands in order (see core/commands.ts). */
export class CommandRunner {
  readonly #deps: CommandRunnerDependencies;
  readonly #to: CommandTargets;

  constructor(deps: CommandRunnerDependencies, targets: CommandTargets) {
    this.#deps = deps;
    this.#to = targets;
  }

  run(command: EngineCommand): void {
    const { appenders, appends, events, membership, reads, updater, votes } = this.#to;
    switch (command.kind) {
      case 'persistMetadata':
        this.#persist(command);
        return;
      case 'appendEntries':
        this.#appendEntries(command);
        return;
      case 'appendOwn':
        this.#append([ownEntry(command.header)], command.generation);
        return;
      case 'replyAppend':
        appends.reply(command.requestId, command.reply);
        return;
      case 'failAppend':
        appends.fail(command.requestId, command.failure);
        return;
      case 'replyVote':
        votes.reply(command.requestId, command.reply, command.refusal);
        return;
      case 'failVote':
        votes.fail(command.requestId, command.malformed);
        return;
      case 'requestVote':
        votes.ask(command.to, command.electionId, command.request);
        return;
      case 'electionEnded':
        votes.ended(command.electionId);
        return;
      case 'commit':
        updater.setCommitIndex(command.commitIndex);
        this.#deps.meter.probe.committed(command.commitIndex);
        this.#deps.commitInfos.update(this.#deps.selfId, command.commitIndex);
        return;
      case 'startAppender':
        appenders.start(command.peer, command.epoch);
        return;
      case 'stopAppender':
        appenders.stop(command.peerId, command.epoch);
        return;
      case 'wakeAppender':
        appenders.wake(command.peerId);
        return;
      case 'configurationInForce':
        this.#deps.commitInfos.setConfiguration(command.configuration);
        events.configurationInForce(command.configuration);
        return;
      case 'readReady':
        reads.indices.ready(command.readId, command.readIndex);
        return;
      case 'readFailed':
        reads.indices.failed(command.readId, command.reason);
        return;
      case 'roleChanged':
        events.roleChanged(command);
        return;
      case 'leaderChanged':
        events.leaderChanged(command.leaderId);
        return;
      case 'leaderReady':
        events.leaderReady();
        return;
      case 'becameRunning':
        events.becameRunning();
        return;
      case 'extendedNoLeader':
        events.extendedNoLeader();
        return;
      case 'followerSlow':
        events.followerSlow(command.peerId);
        return;
      case 'closeDivision':
        events.closeDivision(command.reason);
        return;
      case 'configurationDone':
      case 'transferDone':
        membership.done(command.requestId);
        return;
      case 'configurationFailed':
        membership.configurationFailed(command.requestId, command.failure);
        return;
      case 'transferFailed':
        membership.transferFailed(command.requestId, command.failure);
        return;
      case 'startLeaderElection':
        membership.sendTimeoutNow(command);
        return;
      case 'replyStartLeaderElection':
        membership.replyToTimeoutNow(command.requestId, command.accepted);
        return;
      case 'failStartLeaderElection':
        membership.replyToTimeoutNow(command.requestId, undefined);
        return;
      default:
        throw new AssertionFailedError(
          `unknown command ${JSON.stringify(command satisfies never)}`,
        );
    }
  }

  #persist(command: EngineCommand & { kind: 'persistMetadata' }): void {
    const { storage, engine, submit, nowMs, fail } = this.#deps;
    const { term, votedFor, sequence } = command;
    storage.persistMetadata({ term, votedFor }).then(
      () => submit(() => engine.onMetadataPersisted(sequence, nowMs())),
      (error) => fail(toError(error)),
    );
  }

  #appendEntries(command: EngineCommand & { kind: 'appendEntries' }): void {
    const { requestId, skip, truncateFrom, generation } = command;
    const entries = this.#to.appends.entriesOf(requestId, skip);
    if (truncateFrom !== undefined) {
      this.#to.events.truncated(truncateFrom);
      this.#deps.log.truncate(truncateFrom, generation);
    }
    this.#append(entries, generation);
    this.#to.events.entriesTaken();
  }

  #append(entries: readonly LogEntry[], generation: number): void {
    this.#to.events.generationChanged(generation);
    if (entries.length === 0) return;
    let hasCapacity: boolean;
    try {
      hasCapacity = this.#deps.log.append(entries, generation);
    } catch (error) {
      const { engine, submit, nowMs, fail } = this.#deps;
      submit(() => engine.onLogFailed(messageOf(error), nowMs()));
      fail(toError(error));
      return;
    }
    if (!hasCapacity) this.#to.appends.logFull();
  }
}

/**
 * Builds the leader's no-op entry (a configuration entry) or a metadata entry (spec: consensus 3.9,
 * 3.10).
 */
function ownEntry(header: EntryHeader): LogEntry {
  const { term, index, kind, configuration, metadataCommitIndex } = header;
  if (kind === EntryKind.CONFIGURATION && configuration !== undefined) {
    return createConfigurationEntry(term, configuration);
  }
  if (kind === EntryKind.METADATA && metadataCommitIndex !== undefined) {
    return createMetadataEntry(term, index, metadataCommitIndex);
  }
  throw new AssertionFailedError(`the engine can't append an entry of kind ${kind}`);
}
