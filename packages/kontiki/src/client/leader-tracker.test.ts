import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  AlreadyClosedException,
  LeaderNotReadyException,
  LeaderSteppingDownException,
  NotLeaderException,
  RaftIOException,
  ResourceUnavailableException,
  ServerNotReadyException,
  TimeoutIOException,
} from '../protocol/exceptions.js';
import { createGroup } from '../protocol/group.js';
import { RaftGroupId } from '../protocol/ids.js';
import { createPeer, type RaftPeer } from '../protocol/peer.js';
import type { RaftClientReply } from '../protocol/requests.js';
import { inJavaOrder } from './java-order.js';
import { type FailoverConnections, LeaderTracker } from './leader-tracker.js';
import { VirtualRuntime } from './virtual-runtime.test-support.js';

const peerOf = (id: string, priority = 0) => createPeer({ id, address: `${id}:1`, priority });

class FakeConnections implements FailoverConnections {
  readonly #known = new Map<string, RaftPeer>();
  readonly resets: string[] = [];
  readonly unreachable = new Set<string>();

  addPeers(peers: readonly RaftPeer[]): void {
    for (const peer of peers) this.#known.set(peer.id, peer);
  }
  prefer(peer: RaftPeer): void {
    this.#known.set(peer.id, peer);
  }
  has(id: string): boolean {
    return this.#known.has(id);
  }
  get peers(): readonly RaftPeer[] {
    return [...this.#known.values()];
  }
  reset(id: string): void {
    this.resets.push(id);
  }
  moved(id: string): void {
    this.resets.push(`moved ${id}`);
  }
  backoffMs(id: string): number {
    return this.unreachable.has(id) ? 100 : 0;
  }
}

it('a leader that is known from elsewhere ends the wait for the former one', () => {
  const { tracker, connections } = setUp([peerOf('a'), peerOf('b')], 'a');
  for (const id of ['a', 'stranger', 'b', 'b']) tracker.follow(id);
  assert.deepEqual([tracker.leaderId, connections.resets], ['b', ['a']]);
});

it('another server is tried when one has no leader to get a read index from', () => {
  const { tracker } = setUp([peerOf('a'), peerOf('b')], 'a');
  tracker.onLeaderless(replyOf('b'));
  assert.equal(tracker.leaderId, 'a');
  tracker.onLeaderless(replyOf('a'));
  assert.equal(tracker.leaderId, 'b');
  const alone = setUp([peerOf('a')], 'a').tracker;
  alone.onLeaderless(replyOf('a'));
  assert.equal(alone.leaderId, 'a');
  alone.onLeaderless(replyOf('a', [peerOf('d')]));
  assert.equal(alone.leaderId, 'd');
});

/** The fields of a leader's reply that the tracker reads. */
function replyOf(serverId: string, members: readonly RaftPeer[] = []): RaftClientReply {
  const commitInfos = members.map((server) => ({ server, commitIndex: 1 }));
  return { serverId, commitInfos } as unknown as RaftClientReply;
}

let groups = 0;

function setUp(peers: readonly RaftPeer[], leaderId?: string, runtime = new VirtualRuntime()) {
  const connections = new FakeConnections();
  const bytes = new Uint8Array(16).fill(++groups & 0xff);
  const group = createGroup(RaftGroupId.of(bytes), peers);
  return {
    connections,
    group,
    runtime,
    tracker: new LeaderTracker(group, leaderId, connections, runtime),
  };
}

const THREE = ['a', 'b', 'c'].map((id) => peerOf(id));

describe('the first leader guess (spec: client 6)', () => {
  it('is the one that was given', () => {
    assert.equal(setUp(THREE, 'c').tracker.leaderId, 'c');
  });

  it('is the peer of the highest priority', () => {
    const peers = [peerOf('a'), peerOf('b', 2), peerOf('c', 1)];
    assert.equal(setUp(peers).tracker.leaderId, 'b');
  });

  it('is the first in the order of a Java hash map on equal priorities', () => {
    const peers = ['s1', 's2', 's3', 's4'].map((id) => peerOf(id));
    assert.deepEqual(
      inJavaOrder(peers).map((peer) => peer.id),
      ['s3', 's4', 's1', 's2'],
    );
    assert.equal(setUp(peers.slice(0, 3)).tracker.leaderId, 's3');
  });

  it('is the leader that another client of the group has seen within a minute', async () => {
    const { tracker, group, runtime, connections } = setUp(THREE, 'a');
    tracker.onSuccess(replyOf('c'));
    const next = () => new LeaderTracker(group, undefined, connections, runtime).leaderId;
    const guess = setUp(THREE).tracker.leaderId;
    assert.notEqual(guess, 'c');
    await runtime.advance(59_000);
    assert.equal(next(), 'c');
    await runtime.advance(60_000);
    assert.equal(next(), guess);
  });
});

describe('failover (spec: client 6)', () => {
  it('follows the suggestion of a NotLeader and keeps the connection', () => {
    const { tracker, connections } = setUp(THREE, 'a');
    tracker.onFailure('a', new NotLeaderException('a', peerOf('c'), []));
    assert.equal(tracker.leaderId, 'c');
    assert.deepEqual(connections.resets, []);
  });

  it('switches to the latest address when another server replies at the old one', () => {
    const { tracker, connections } = setUp(THREE, 'a');
    tracker.onFailure('a', new NotLeaderException('b', peerOf('a'), []));
    assert.equal(tracker.leaderId, 'a');
    assert.deepEqual(connections.resets, ['moved a']);
  });

  it('adopts the peers of a NotLeader', () => {
    const { tracker, connections } = setUp(THREE, 'a');
    tracker.onFailure('a', new NotLeaderException('a', undefined, [peerOf('a'), peerOf('d')]));
    assert.equal(tracker.leaderId, 'd');
    assert.ok(connections.has('d'));
    assert.deepEqual(
      tracker.peers.map((peer) => peer.id),
      ['a', 'd'],
    );
  });

  it('tries peers listed in replies when the configured ones are gone', () => {
    const { tracker, connections } = setUp(THREE, 'a');
    tracker.onSuccess(replyOf('a', [peerOf('a'), peerOf('d'), createPeer({ id: 'bare' })]));
    assert.ok(!connections.has('bare'));
    for (const gone of ['b', 'c']) connections.unreachable.add(gone);
    tracker.onFailure('a', new AlreadyClosedException('gone'));
    assert.equal(tracker.leaderId, 'd');
  });

  it('tries peers listed in replies when the configured ones are reachable but not ready', () => {
    const { tracker } = setUp([peerOf('a'), peerOf('b')], 'a');
    tracker.onSuccess(replyOf('a', [peerOf('d')]));
    const asked = new Set<string>();
    for (let i = 0; i < 50; i++) {
      asked.add(tracker.leaderId);
      tracker.onFailure(tracker.leaderId, new ServerNotReadyException('waits'));
    }
    assert.deepEqual([...asked].sort(), ['a', 'b', 'd']);
  });

  it('tries peers listed in replies when the configured ones time out', () => {
    const { tracker } = setUp(THREE, 'a');
    tracker.onSuccess(replyOf('a', [peerOf('d')]));
    const asked: string[] = [];
    for (let i = 0; i < 4; i++) {
      asked.push(tracker.leaderId);
      tracker.onFailure(tracker.leaderId, new TimeoutIOException('late'));
    }
    assert.deepEqual([...asked].sort(), ['a', 'b', 'c', 'd']);
  });

  it('returns to the configured servers when one suggests peers that are gone', () => {
    const { tracker } = setUp(THREE, 'a');
    const old = [peerOf('a'), peerOf('x'), peerOf('y')];
    const asked = new Set<string>();
    for (let i = 0; i < 6; i++) {
      const { leaderId } = tracker;
      asked.add(leaderId);
      if (leaderId === 'a') tracker.onFailure('a', new NotLeaderException('a', undefined, old));
      else tracker.onFailure(leaderId, new TimeoutIOException('late'));
    }
    assert.ok(asked.has('b') || asked.has('c'), [...asked].join());
  });

  it('widens the search when the responsive servers have no leader for a long time', async () => {
    // b failed to reply once; d was listed, but is not a peer of a and c.
    const { tracker, runtime } = setUp(THREE, 'b');
    tracker.onSuccess(replyOf('b', [peerOf('d')]));
    await runtime.advance(60_000);
    tracker.onFailure('b', new TimeoutIOException('late'));
    const askedUntil = async (endMs: number) => {
      const asked = new Set<string>();
      for (; runtime.clock.nowMs() < endMs; await runtime.advance(1_000)) {
        const { leaderId } = tracker;
        asked.add(leaderId);
        tracker.onFailure(leaderId, new NotLeaderException(leaderId, undefined, []));
        tracker.onFailure('e', new TimeoutIOException('a request to a named server'));
      }
      return [...asked].sort();
    };
    assert.deepEqual(await askedUntil(70_000), ['a', 'c']);
    assert.deepEqual(await askedUntil(200_000), ['a', 'b', 'c', 'd']);
  });

  it('reads the peers listed in replies once per second', async () => {
    const { tracker, connections, runtime } = setUp(THREE, 'a');
    tracker.onSuccess(replyOf('a'));
    tracker.onSuccess(replyOf('a', [peerOf('d')]));
    assert.ok(!connections.has('d'));
    await runtime.advance(1_000);
    tracker.onSuccess(replyOf('a', [peerOf('d')]));
    assert.ok(connections.has('d'));
  });

  it('does not wait for a suggested leader that cannot be reached', () => {
    const { tracker, connections } = setUp(THREE, 'b');
    connections.unreachable.add('a');
    tracker.onFailure('b', new NotLeaderException('b', peerOf('a'), []));
    assert.equal(tracker.leaderId, 'c');
  });

  it('never chooses a peer without an address that can be used', () => {
    for (const address of ['', 'host', 'host:0', ':1']) {
      const bare = createPeer({ id: 'x', address });
      const { tracker, connections } = setUp([peerOf('a'), peerOf('b')], 'a');
      tracker.onSuccess(replyOf('a', [bare]));
      tracker.onFailure('a', new NotLeaderException('a', bare, [bare, peerOf('a'), peerOf('b')]));
      assert.equal(tracker.leaderId, 'b');
      assert.ok(!connections.has('x'), address);
      const given = setUp([peerOf('a'), bare, peerOf('b')], 'a').tracker;
      for (const id of ['a', 'b', 'a', 'b']) {
        assert.equal(given.leaderId, id);
        given.onFailure(id, new NotLeaderException(id, undefined, []));
      }
    }
  });

  it('chooses another peer and replaces the connection after a connection loss', () => {
    const { tracker, connections } = setUp(THREE, 'a');
    tracker.onFailure('a', new TimeoutIOException('late'));
    assert.notEqual(tracker.leaderId, 'a');
    assert.deepEqual(connections.resets, ['a']);
  });

  it('replaces the connection of a server that is not the leader, and keeps the leader', () => {
    const { tracker, connections } = setUp(THREE, 'a');
    tracker.onFailure('b', new AlreadyClosedException('gone'));
    assert.equal(tracker.leaderId, 'a');
    assert.deepEqual(connections.resets, ['b']);
  });

  it('changes nothing on LeaderNotReady, LeaderSteppingDown and ResourceUnavailable', () => {
    const { tracker, connections } = setUp(THREE, 'a');
    tracker.onFailure('a', new LeaderNotReadyException('a', 'a', new Uint8Array(16)));
    tracker.onFailure('a', new LeaderSteppingDownException('a is stepping down'));
    tracker.onFailure('a', new ResourceUnavailableException('full'));
    assert.equal(tracker.leaderId, 'a');
    assert.deepEqual(connections.resets, []);
  });

  it('stays with the only peer', () => {
    const { tracker } = setUp([peerOf('a')], 'a');
    tracker.onFailure('a', new RaftIOException('broken'));
    assert.equal(tracker.leaderId, 'a');
  });

  it('does not follow the hint of an RPC error on the blocking path', () => {
    const { tracker } = setUp([peerOf('a'), peerOf('b')], 'a');
    tracker.onRpcFailure('a', new NotLeaderException('a', peerOf('z'), []));
    assert.equal(tracker.leaderId, 'b');
  });
});
