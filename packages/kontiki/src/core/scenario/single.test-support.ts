import { assert } from '../../common/errors.js';
import { EntryKind } from '../../proto/wire/types.js';
import { createConfiguration } from '../../protocol/configuration.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import type { TermIndex } from '../../protocol/term-index.js';
import { Campaigns } from '../campaigns.js';
import type { EngineCommand } from '../commands.js';
import type { EngineConfig, EngineState } from '../config.js';
import { createEngine } from '../engine.js';
import type { VoteReply } from '../messages.js';
import type { RaftEngine } from '../types.js';
import { FixedRandom, TEST_CONFIG } from './config.test-support.js';
import { peersOf } from './parse.test-support.js';

export const GRANTED: VoteReply = {
  granted: true,
  term: 0,
  shouldShutdown: false,
  lastEntry: { term: 0, index: -1 },
};

/** The state of a server that starts for the first time in a group of these voters. */
export function freshState(voters: string, priorities = new Map<string, number>()): EngineState {
  const cur = { voters: peersOf(voters, priorities), listeners: [] };
  return {
    term: 0,
    votedFor: undefined,
    startIndex: 0,
    lastIndex: -1,
    termRuns: [],
    snapshot: undefined,
    commitIndex: -1,
    lastMetadataCommitIndex: -1,
    configurations: [createConfiguration(cur, undefined, -1)],
    kindAt: () => EntryKind.NONE,
  };
}

/** A lone engine named n1, started at time 0. */
export class SingleEngine {
  readonly engine: RaftEngine;
  nowMs = 0;

  constructor(
    state: EngineState,
    config: Partial<EngineConfig> = {},
    campaigns = new Campaigns(),
    onDeadline = (): void => undefined,
  ) {
    this.engine = createEngine({
      selfId: 'n1',
      state,
      random: new FixedRandom(),
      nowMs: 0,
      campaigns,
      onDeadline,
      config: { ...TEST_CONFIG, ...config },
    });
    this.engine.start(0);
    this.commands();
  }

  commands(): EngineCommand[] {
    return this.engine.takeCommands();
  }

  /** Takes the commands of one kind issued since the last call. */
  take<K extends EngineCommand['kind']>(kind: K): Extract<EngineCommand, { kind: K }>[] {
    return this.commands().filter(
      (command): command is Extract<EngineCommand, { kind: K }> => command.kind === kind,
    );
  }

  persistAll(): EngineCommand[] {
    const commands = this.commands();
    for (const command of commands) {
      if (command.kind === 'persistMetadata') {
        this.engine.onMetadataPersisted(command.sequence, this.nowMs);
      }
    }
    return [...commands, ...this.commands()];
  }

  /** Wins an election with every vote, and flushes the leader's no-op entry. */
  lead(voters: readonly string[]): void {
    const { engine } = this;
    this.nowMs = engine.deadlineMs();
    engine.tick(this.nowMs);
    for (let phase = 0; phase < 2; phase++) {
      const asked = this.persistAll().filter((command) => command.kind === 'requestVote');
      const electionId = asked[0]?.electionId ?? 0;
      for (const voter of voters) engine.onVoteReply(electionId, voter, GRANTED, this.nowMs);
    }
    this.flush();
    this.commands();
  }

  /** Campaigns until it leads. Every voter grants its vote and reports this last entry. */
  win(lastEntry: TermIndex): void {
    const { engine } = this;
    for (let round = 0; engine.role !== RaftPeerRole.LEADER; round++) {
      assert(round < 10, 'no election is won');
      const asked = this.persistAll().filter((command) => command.kind === 'requestVote');
      for (const { electionId, to } of asked) {
        const reply = { ...GRANTED, term: engine.currentTerm, lastEntry };
        engine.onVoteReply(electionId, to, reply, this.nowMs);
      }
      if (asked.length > 0) continue;
      this.nowMs = engine.deadlineMs();
      engine.tick(this.nowMs);
    }
  }

  flush(): void {
    const last = this.engine.lastEntry;
    if (last !== undefined) this.engine.onLogFlushed(last, 0, this.nowMs);
  }

  /** Sends what the peer needs, and acknowledges it. */
  replicate(peerId: string): void {
    const { engine, nowMs } = this;
    for (;;) {
      const offer = engine.nextFor(peerId, nowMs);
      if (offer.kind === 'idle' || offer.kind === 'snapshot') return;
      const isHeartbeat = offer.kind === 'heartbeat';
      const to = isHeartbeat ? -1 : offer.to;
      const count = isHeartbeat ? 0 : offer.to - offer.from + 1;
      const header = engine.commitSend(peerId, offer.token, count, nowMs);
      if (header === undefined) return;
      const reply = { result: 0, term: engine.currentTerm, nextIndex: to + 1, matchIndex: to };
      const ids = { callId: header.callId, followerCommit: header.leaderCommit, isHeartbeat };
      engine.onAppendReply(peerId, offer.token.epoch, { ...reply, ...ids }, nowMs);
    }
  }

  /** Applies what is committed. */
  apply(): void {
    this.engine.onApplied(this.engine.commitIndex, this.nowMs);
  }
}
