import assert from 'node:assert/strict';
import type { AppendReply, EntryHeader } from '#src/core/messages.js';
import { FixedRandom, TEST_CONFIG } from '#src/core/scenario/config.test-support.js';
import type { Message } from '#src/core/scenario/messages.test-support.js';
import { SimNode } from '#src/core/scenario/node.test-support.js';
import { peersOf } from '#src/core/scenario/parse.test-support.js';
import { EntryKind } from '#src/proto/wire/types.js';
import { createConfiguration, type RaftConfiguration } from '#src/protocol/configuration.js';
import type { TermIndex } from '#src/protocol/term-index.js';
import { Choices } from '../choices.test-support.js';
import type { FuzzTarget } from '../target.test-support.js';

const SELF = 'n1';
const KINDS = [
  EntryKind.STATE_MACHINE,
  EntryKind.METADATA,
  EntryKind.CONFIGURATION,
  EntryKind.NONE,
] as const;

/**
 * One server among peers that send anything the protocol's types allow. It may follow or reject
 * them, but it must not fail, and its committed entries must not change.
 */
class AmongHostilePeers {
  readonly #choices: Choices;
  readonly #node: SimNode;
  readonly #sent: Message[] = [];
  #nowMs = 0;
  #committed: readonly { readonly term: number; readonly index: number }[] = [];
  #term = 0;
  #votes = new Map<number, string>();

  constructor(choices: Choices) {
    this.#choices = choices;
    const cur = { voters: peersOf('n1,n2,n3', new Map()), listeners: [] };
    const nowMs = () => this.#nowMs;
    this.#node = new SimNode({
      id: SELF,
      initial: createConfiguration(cur, undefined, -1),
      config: {
        ...TEST_CONFIG,
        leaderLeaseEnabled: choices.flag(),
        composeEnabled: choices.flag(),
      },
      random: new FixedRandom(),
      host: {
        get nowMs() {
          return nowMs();
        },
        send: (message) => this.#sent.push(message),
        onCommand: () => undefined,
        onPersisted: (_node, { term, votedFor }) => {
          if (votedFor === undefined) return;
          assert.equal(this.#votes.get(term) ?? votedFor, votedFor, `two votes in term ${term}`);
          this.#votes.set(term, votedFor);
        },
      },
      batchMax: 3,
    });
    this.#node.start();
  }

  run(): void {
    while (!this.#choices.isOver && !this.#node.closed) {
      this.#step();
      this.#check();
    }
  }

  #step(): void {
    const node = this.#node;
    const choice = this.#choices.below(12);
    if (choice < 4) node.receive(this.#append());
    else if (choice < 6) node.receive(this.#answer());
    else if (choice === 6) node.receive(this.#voteRequest());
    else if (choice === 7) node.receive(this.#invitation());
    else if (choice === 8) node.propose(['a', 'b']);
    else if (choice === 9) {
      const next = node.deadlineMs();
      if (Number.isFinite(next)) this.#nowMs = Math.max(this.#nowMs, next);
      node.wake();
    } else if (choice === 10) this.#hold();
    else this.#restart();
  }

  /** Holds writes, or executes the held ones. */
  #hold(): void {
    const node = this.#node;
    node.holdFlush = this.#choices.flag();
    node.holdMetadata = this.#choices.flag();
    node.holdApply = this.#choices.flag();
    node.wake();
  }

  #restart(): void {
    const node = this.#node;
    node.crash(this.#choices.below(4));
    node.restart();
    // After a restart only commits recorded in the log are known; a false leader may replace the
    // rest.
    this.#committed = node.disk.log.slice(0, node.engine.commitIndex + 1);
    this.#term = node.disk.term;
  }

  #check(): void {
    const { engine, disk } = this.#node;
    assert.ok(engine.currentTerm >= this.#term, 'the term went back');
    this.#term = engine.currentTerm;
    assert.ok(engine.commitIndex < disk.log.length, 'more is committed than there is');
    for (const { term, index } of this.#committed) {
      assert.equal(disk.log[index]?.term, term, `committed entry ${index} was replaced`);
    }
    const committed = disk.log.slice(0, engine.commitIndex + 1);
    if (committed.length > this.#committed.length) this.#committed = committed;
  }

  #ids() {
    const from = this.#choices.of(['n2', 'n3', 'n4', SELF]);
    return { from, to: SELF, incarnation: this.#node.incarnation };
  }

  #termIndex(): TermIndex {
    const { engine } = this.#node;
    const index = this.#choices.near(engine.lastIndex, engine.commitIndex);
    // Usually a term that matches the log.
    const known = engine.termAt(index) ?? engine.currentTerm;
    return { index, term: this.#choices.flag() ? known : this.#anyTerm() };
  }

  #anyTerm(): number {
    return this.#choices.near(this.#node.engine.currentTerm);
  }

  #append(): Message {
    const choices = this.#choices;
    const { engine } = this.#node;
    const previous = choices.below(8) === 0 ? undefined : this.#termIndex();
    const leaderTerm = this.#anyTerm();
    let index = (previous?.index ?? -1) + 1;
    let term = previous?.term ?? 1;
    const entries = choices.list(4, (): EntryHeader => {
      const odd = choices.byte();
      if (odd === 0xff) index = choices.near(index);
      if (odd % 4 === 0) term = Math.max(term, leaderTerm);
      return this.#entry({ term, index: index++ });
    });
    const request = {
      leaderId: choices.of(['n2', 'n3', 'n4', SELF]),
      leaderTerm,
      previous,
      entries,
      leaderCommit: choices.near(engine.lastIndex, engine.commitIndex),
      initializing: choices.below(4) === 0,
    };
    const isHeartbeat = entries.length === 0;
    const stream = { epoch: 1, stream: 0, callId: choices.byte() };
    return { kind: 'append', ...this.#ids(), ...stream, isHeartbeat, request };
  }

  #entry(position: TermIndex): EntryHeader {
    const kind = this.#choices.of(KINDS);
    if (kind === EntryKind.METADATA) {
      const metadataCommitIndex = this.#choices.near(position.index - 2);
      return { ...position, kind, metadataCommitIndex };
    }
    if (kind !== EntryKind.CONFIGURATION) return { ...position, kind };
    return { ...position, kind, configuration: this.#configuration(position.index) };
  }

  /**
   * Includes inconsistent configurations: without voters, without this server, or with different
   * peers.
   */
  #configuration(index: number): RaftConfiguration {
    const side = () => {
      const mask = this.#choices.byte();
      const chosen = (shift: number) =>
        peersOf('n1,n2,n3,n4', new Map()).filter((_, i) => ((mask >> (shift + i)) & 1) === 1);
      const voters = chosen(0);
      return { voters, listeners: chosen(4).filter(({ id }) => !voters.some((v) => v.id === id)) };
    };
    const old = this.#choices.flag() ? side() : undefined;
    return createConfiguration(side(), old, this.#choices.near(index, index, index));
  }

  #voteRequest(): Message {
    const { engine } = this.#node;
    const ids = this.#ids();
    const request = {
      candidateId: ids.from,
      candidateTerm: this.#anyTerm() + 1,
      candidateLastEntry: this.#choices.near(engine.lastIndex) < 0 ? undefined : this.#termIndex(),
      preVote: this.#choices.flag(),
      isTransferTarget: this.#choices.flag(),
      ...(this.#choices.flag() ? { configurationIndex: this.#choices.near(engine.lastIndex) } : {}),
    };
    return { kind: 'vote', ...ids, electionId: 1, request };
  }

  #invitation(): Message {
    const leaderLastEntry = this.#termIndex();
    return { kind: 'invite', ...this.#ids(), transferId: 1, leaderLastEntry };
  }

  /** A reply, truthful or not, to a message that this server sent. */
  #answer(): Message {
    const choices = this.#choices;
    const asked = this.#sent.at(-1 - choices.below(6));
    if (asked === undefined) return this.#append();
    const ids = { from: asked.to, to: SELF, incarnation: asked.incarnation };
    if (asked.kind === 'vote') {
      const { electionId } = asked;
      const granted = choices.below(4) > 0;
      const term = choices.flag() ? this.#node.engine.currentTerm : this.#anyTerm();
      const reply = { granted, term, shouldShutdown: false, lastEntry: this.#termIndex() };
      return { kind: 'voteReply', ...ids, electionId, reply };
    }
    if (asked.kind === 'invite') {
      return {
        kind: 'inviteReply',
        ...ids,
        transferId: asked.transferId,
        accepted: choices.flag(),
      };
    }
    if (asked.kind !== 'append') return this.#append();
    const { epoch, stream, isHeartbeat, callId, request } = asked;
    const reply = this.#appendReply(request.entries.at(-1)?.index ?? -1, isHeartbeat);
    return { kind: 'appendReply', ...ids, epoch, stream, isHeartbeat, callId, reply };
  }

  #appendReply(lastIndex: number, isHeartbeat: boolean): AppendReply {
    const choices = this.#choices;
    const { engine } = this.#node;
    const isHonest = choices.flag();
    return {
      result: isHonest ? 0 : choices.of([0, 1, 2]),
      term: isHonest ? engine.currentTerm : this.#anyTerm(),
      nextIndex: isHonest ? lastIndex + 1 : choices.near(engine.lastIndex, engine.commitIndex),
      matchIndex: isHonest ? lastIndex : choices.near(engine.lastIndex, engine.commitIndex),
      followerCommit: isHonest ? -1 : choices.near(engine.lastIndex, engine.commitIndex),
      isHeartbeat,
    };
  }
}

/** Two vote replies and an append reply: enough to make the server leader. */
const LEADING = Uint8Array.from([0, 0, 9, 4, 0, 1, 0, 0, 9, 4, 0, 1, 0, 0, 4, 0, 1, 8, 4, 0, 1, 8]);
const FOLLOWING = Uint8Array.from([0, 0, 0, 0, 0x30, 1, 3, 0, 0, 1, 0, 2, 0, 0x10, 1, 0, 0]);

export const ENGINE_TARGETS: readonly FuzzTarget[] = [
  {
    name: 'engine',
    seeds: [LEADING, FOLLOWING, new Uint8Array(40)],
    sizeMaxBytes: 600,
    run: (input) => new AmongHostilePeers(new Choices(input)).run(),
  },
];
