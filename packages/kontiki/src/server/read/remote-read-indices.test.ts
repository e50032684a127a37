import assert from 'node:assert/strict';
import { test } from 'node:test';
import { initialConfiguration } from '../../protocol/configuration.js';
import { RaftGroupId } from '../../protocol/ids.js';
import { createPeer } from '../../protocol/peer.js';
import type { RaftClientRequest } from '../../protocol/requests.js';
import type { RemoteReadIndicesDependencies } from './remote-read-indices.js';
import { RemoteReadIndices } from './remote-read-indices.js';

type Done = (index: number | undefined, error: Error | undefined) => void;

/** Follower n0 of leader n1 or n2. The test controls when calls and ticks end. */
class Fixture {
  leaderId = 'n1';
  readonly calls: { readonly to: string; readonly done: Done; cancelled: boolean }[] = [];
  readonly answers: string[] = [];
  readonly here: string[] = [];
  readonly indices: RemoteReadIndices;
  readonly #deferred: (() => void)[] = [];

  constructor() {
    const peers = ['n0', 'n1', 'n2'].map((id) => createPeer({ id, address: `${id}:1` }));
    const parts = {
      selfId: 'n0',
      memberId: 'n0@group',
      groupId: RaftGroupId.parse('0123456789abcdef'),
      engine: {
        configuration: initialConfiguration(peers),
        leaderId: this.leaderId,
      },
      stubsOf: () => ({
        readIndex: ({ to }: { to: string }, _request: unknown, _term: number, done: Done) => {
          const call = { to, done, cancelled: false };
          this.calls.push(call);
          return {
            cancel: () => {
              call.cancelled = true;
            },
          };
        },
      }),
      runtime: { timers: { defer: (callback: () => void) => this.#deferred.push(callback) } },
      submit: (input: () => void) => input(),
      isRunning: () => true,
    };
    Object.defineProperty(parts.engine, 'leaderId', { get: () => this.leaderId });
    this.indices = new RemoteReadIndices(
      parts as unknown as RemoteReadIndicesDependencies,
      ({ clientId }) => this.here.push(clientId.uuid),
    );
  }

  read(name: string, readAfterWriteConsistent = false): void {
    const type = { kind: 'read', readAfterWriteConsistent };
    const request = { type, clientId: { uuid: name } } as unknown as RaftClientRequest;
    this.indices.ask(request, (index, error) =>
      this.answers.push(`${name}: ${index ?? error?.name}`),
    );
  }

  endTurn(): void {
    for (const callback of this.#deferred.splice(0)) callback();
  }

  follow(leaderId: string): void {
    this.leaderId = leaderId;
    this.indices.leaderChanged(leaderId);
    this.endTurn();
  }
}

test('reads share only a call that is sent after they arrived', () => {
  const f = new Fixture();
  f.read('a');
  f.read('b');
  f.endTurn();
  f.read('c');
  f.read('d');
  f.endTurn();
  assert.equal(f.calls.length, 1);
  f.calls[0]?.done(5, undefined);
  assert.deepEqual(f.answers, ['a: 5', 'b: 5']);
  assert.equal(f.calls.length, 2);
  f.calls[1]?.done(6, undefined);
  assert.deepEqual(f.answers.slice(2), ['c: 6', 'd: 6']);
  f.read('e');
  f.endTurn();
  assert.equal(f.calls.length, 3);
});

test('a read-after-write read shares a call only with its own client', () => {
  const f = new Fixture();
  for (const name of ['a', 'b', 'a']) f.read(name, true);
  f.read('a');
  f.endTurn();
  assert.equal(f.calls.length, 3);
  f.calls[0]?.done(9, undefined);
  assert.deepEqual(f.answers, ['a: 9', 'a: 9']);
});

test('a failed call fails only its own reads', () => {
  const f = new Fixture();
  f.read('a');
  f.endTurn();
  f.read('b');
  f.calls[0]?.done(undefined, new Error('lost'));
  f.calls[1]?.done(5, undefined);
  assert.deepEqual(f.answers, ['a: ReadIndexException', 'b: 5']);
});

test('pending reads are sent to a new leader immediately', () => {
  const f = new Fixture();
  f.read('a');
  f.endTurn();
  f.read('b');
  f.follow('n2');
  f.calls[0]?.done(4, undefined);
  f.calls[1]?.done(7, undefined);
  assert.deepEqual(
    f.calls.map(({ to, cancelled }) => `${to} ${cancelled}`),
    ['n1 true', 'n2 false'],
  );
  assert.deepEqual(f.answers, ['a: 7', 'b: 7']);
});

test('a server that becomes leader serves the pending reads itself', () => {
  const f = new Fixture();
  f.read('a');
  f.endTurn();
  f.read('b');
  f.follow('n0');
  assert.deepEqual(f.here, ['a', 'b']);
});

test('no callback runs after the close', () => {
  const f = new Fixture();
  f.read('a');
  f.endTurn();
  f.read('b');
  f.indices.close();
  f.calls[0]?.done(4, undefined);
  f.endTurn();
  assert.deepEqual([f.answers, f.calls.length, f.calls[0]?.cancelled], [[], 1, true]);
});
