import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  followerOf,
  PURGING,
  snapshotAndPurge,
  writeTexts,
} from '#src/testing/cluster/snapshot-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes } from '#src/testing/recording-state-machine.js';
import { EventfulStateMachine } from './events.test-support.js';

/** A group of four, whose state machines may throw in their event methods. */
class Fixture {
  cluster!: MiniCluster;

  static async start(isFaulty: boolean): Promise<Fixture> {
    const fixture = new Fixture();
    fixture.cluster = await MiniCluster.start({
      servers: 4,
      stateMachine: () => Object.assign(new EventfulStateMachine(), { isFaulty }),
      options: {
        ...PURGING,
        // The first leader must stay until it is isolated.
        'raft.server.rpc.first-election.timeout.min': 150,
        'raft.server.rpc.first-election.timeout.max': 300,
        'raft.server.rpc.timeout.min': 1_000,
        'raft.server.rpc.timeout.max': 2_000,
        'raft.server.rpc.slowness.timeout': 500,
        'raft.server.notification.no-leader.timeout': 300,
        'raft.server.log.appender.install.snapshot.enabled': false,
      },
    });
    return fixture;
  }

  machine(id: string): EventfulStateMachine {
    return this.cluster.division(id).stateMachine as EventfulStateMachine;
  }

  waitForEvent(id: string, pattern: RegExp): Promise<true> {
    const machine = this.machine(id);
    return eventually(`${id} hears ${pattern}`, () => machine.has(pattern) || undefined);
  }
}

/** Asserts that events matching the patterns occur in this order. */
function assertOrder(events: readonly string[], ...patterns: readonly RegExp[]): void {
  let from = 0;
  for (const pattern of patterns) {
    const at = events.findIndex((event, i) => i >= from && pattern.test(event));
    assert.ok(at >= 0, `${pattern} is missing behind ${from} in:\n${events.join('\n')}`);
    from = at + 1;
  }
}

/** Asserts that the events of one write or one configuration are adjacent. */
function assertApplies(events: readonly string[]): void {
  events.forEach((event, i) => {
    const [name, what] = event.split(' ');
    if (name === 'apply') assert.equal(events[i - 1], `applySerial ${what}`);
    if (name === 'configuration') assert.equal(events[i + 1], `updated ${what}`);
  });
  const updated = events
    .filter((event) => event.startsWith('updated'))
    .map((event) => Number(event.split(' ')[1]));
  assert.deepEqual(
    updated,
    [...updated].sort((a, b) => a - b),
  );
}

/** The servers, by their role in the test. */
interface Cast {
  readonly first: string;
  readonly second: string;
  readonly removed: string;
  readonly third: string;
}

async function cast({ cluster }: Fixture): Promise<Cast> {
  const [first, second] = await followerOf(cluster);
  const others = cluster.peers.map(({ id }) => id).filter((id) => id !== first && id !== second);
  const [removed = '', third = ''] = others;
  return { first, second, removed, third };
}

async function checkNewLeader(fixture: Fixture, { first, second }: Cast): Promise<void> {
  await writeTexts(fixture.cluster, 0, 3);
  await fixture.cluster.waitForAgreement();
  assertOrder(
    fixture.machine(first).events_,
    new RegExp(`^leader ${first} self$`),
    /^configuration \d+ n0,n1,n2,n3 stable$/,
    /^ready$/,
    /^startTransaction w0$/,
    /^preAppend w0$/,
    /^applySerial w0$/,
    /^preAppend w1$/,
    /^apply w1$/,
  );
  assertOrder(
    fixture.machine(second).events_,
    new RegExp(`^leader ${first} $`),
    /^configuration \d+ n0,n1,n2,n3 stable$/,
    /^apply w0$/,
    /^apply w1$/,
  );
  assert.deepEqual(fixture.machine(second).named('preAppend', 'ready'), []);
}

/** One member leaves, and closes. */
async function checkChange(fixture: Fixture, { first, second, removed }: Cast): Promise<void> {
  const { cluster } = fixture;
  const peers = cluster.peers.filter(({ id }) => id !== removed);
  const ids = peers.map(({ id }) => id).join();
  const { success } = await cluster.admin(first, {
    kind: 'setConfiguration',
    mode: 'SET_UNCONDITIONALLY',
    peers,
    listeners: [],
    currentPeers: [],
    currentListeners: [],
  });
  assert.equal(success, true);
  for (const id of [first, second]) {
    await fixture.waitForEvent(id, new RegExp(`^configuration \\d+ ${ids} stable$`));
    assertOrder(
      fixture.machine(id).events_,
      new RegExp(`^configuration \\d+ ${ids} joint$`),
      new RegExp(`^configuration \\d+ ${ids} stable$`),
    );
  }
  await fixture.waitForEvent(removed, /^close$/);
  const leaving = fixture.machine(removed).named('shutdown', 'close');
  assert.deepEqual(leaving, [`shutdown ${removed} false`, 'close']);
}

/**
 * An isolated follower is slow, has no leader, lacks purged entries, and finds no snapshot to
 * fetch.
 */
async function checkSlowFollower(fixture: Fixture, { first, second }: Cast): Promise<void> {
  const { cluster } = fixture;
  cluster.isolate(second);
  await fixture.waitForEvent(first, new RegExp(`^slow ${first} ${second}$`));
  await fixture.waitForEvent(second, new RegExp(`^noLeader ${second}$`));
  await writeTexts(cluster, 3, 60);
  await snapshotAndPurge(cluster, first, 20);
  assertOrder(fixture.machine(first).events_, /^apply w59$/, /^snapshot \d+$/);
  cluster.rejoin(second);
  await fixture.waitForEvent(second, /^fetch \d+$/);
  const unavailable = new RegExp(`^installed SNAPSHOT_UNAVAILABLE -1 ${second}$`);
  for (const id of [second, first]) await fixture.waitForEvent(id, unavailable);
}

/** The leader steps down with a pending write. Returns the next leader. */
async function checkLostLeadership(fixture: Fixture, { first, third }: Cast): Promise<string> {
  const { cluster } = fixture;
  cluster.isolate(first);
  const lost = cluster.division(first).submitClientRequest(cluster.request(bytes('lost')));
  assert.equal((await lost).exception?.name, 'NotLeaderException');
  assert.deepEqual(fixture.machine(first).named('notLeader'), ['notLeader lost']);
  assertOrder(fixture.machine(first).events_, /^preAppend lost$/, /^notLeader lost$/);
  cluster.rejoin(first);
  const next = cluster.idOf(await cluster.waitForLeader());
  await fixture.waitForEvent(next, new RegExp(`^leader ${next} self$`));
  for (const id of [first, third]) await fixture.waitForEvent(id, new RegExp(`^leader ${next}`));
  return next;
}

for (const isFaulty of [false, true]) {
  const how = isFaulty ? ', though it throws at each' : '';
  test(`a state machine gets all events, in order${how} (spec: consensus 6.2, 6.5)`, async () => {
    const fixture = await Fixture.start(isFaulty);
    await using cluster = fixture.cluster;
    const ids = await cast(fixture);
    const { first, second, third } = ids;
    await checkNewLeader(fixture, ids);
    await checkChange(fixture, ids);
    await checkSlowFollower(fixture, ids);
    const next = await checkLostLeadership(fixture, ids);

    // A log failure closes its division; the others continue.
    const failing = [first, third].find((id) => id !== next) ?? '';
    cluster.disk(failing).fail({ path: '/current/log_', changesOnly: true });
    const written = cluster.division(next).submitClientRequest(cluster.request(bytes('last')));
    await fixture.waitForEvent(failing, /^close$/);
    const failed = fixture.machine(failing).named('logFailed', 'close');
    assert.match(failed.join(), /^logFailed \w+ \d*,close$/);

    // Finally, close the leader while it still has a majority, and remove the group on another
    // server.
    const machines = [first, second, next].map((id) => fixture.machine(id));
    const last = fixture.machine(next);
    await cluster.server(next).close();
    assert.deepEqual(last.named('close', 'shutdown'), [`shutdown ${next} true`, 'close']);
    assertOrder(last.events_, /^shutdown /, /^notLeader/, /^close$/);
    const { groupId } = cluster.group;
    const options = { deleteDirectory: true, renameDirectory: false };
    const removing = fixture.machine(second);
    await cluster.server(second).removeGroup(groupId, options);
    assert.deepEqual(removing.named('close', 'removed', 'shutdown'), ['close', 'removed']);
    await written.catch(() => undefined);
    for (const { events_ } of machines) assertApplies(events_);
  });
}
