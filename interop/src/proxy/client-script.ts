import type { LabClient } from '../clients.js';
import type { MemberKind } from '../members.js';
import { MixedCluster } from '../mixed-cluster.js';
import { PeerCallError } from '../peer-error.js';
import type { PeerArguments } from '../peer-process.js';
import { RecordingProxy } from './recording-proxy.js';
import { DisturbedError, undisturbed } from './undisturbed.js';

/** The leader is always the first member, so that names are the same in each run. */
const LEADER = 'm0';
const FOLLOWER = 'm1';
const OTHER_GROUP = '11111111-2222-4333-8444-555555555555';
const FAR_AWAY = 1_000_000;
/** At most one reply from a follower, and one from the leader that it names. */
const ATTEMPTS = 2;

export interface Step {
  /** Name of the phase; unique. */
  readonly title: string;
  readonly op: string;
  readonly args?: PeerArguments;
  /** A client of its own with this first guess of the leader, which is closed after the step. */
  readonly newClient?: string;
  /** ATTEMPTS when absent. */
  readonly attempts?: number;
}

function step(title: string, op: string, args: PeerArguments = {}): Step {
  return { title, op, args };
}

/** Writes that wait for a replication level, which a leader of Ratis 3.3.0 fails. */
export const LEVEL_STEPS: readonly Step[] = [
  step('first ordered write', 'send', { text: 'first' }),
  ...['ALL', 'MAJORITY_COMMITTED', 'ALL_COMMITTED'].map((level) =>
    step(`write with ${level}`, 'send', { text: `to ${level}`, level }),
  ),
];

/** Each is awaited before the next begins. */
export const STEPS: readonly Step[] = [
  step('first ordered write', 'send', { text: 'first' }),
  step('second ordered write', 'send', { text: 'INCREMENT' }),
  step('empty write', 'send', { text: '' }),
  step('blocking write', 'ioSend', { text: 'INCREMENT' }),
  step('write with state machine data', 'send', { text: 'DATA:abc' }),
  ...['read', 'readAfterWrite', 'readNonLinearizable', 'readUnordered'].map((op) =>
    step(op, op, { text: 'GET' }),
  ),
  ...['ioRead', 'ioReadAfterWrite', 'ioReadNonLinearizable'].map((op) =>
    step(op, op, { text: 'GET' }),
  ),
  ...['read', 'readUnordered', 'ioRead'].map((op) =>
    step(`${op} at a follower`, op, { text: 'GET', server: FOLLOWER }),
  ),
  ...['staleRead', 'ioStaleRead'].flatMap((op) => [
    step(op, op, { text: 'GET', index: 1, server: FOLLOWER }),
    step(`${op} too far`, op, { text: 'GET', index: FAR_AWAY, server: FOLLOWER }),
  ]),
  ...['watch', 'ioWatch'].flatMap((op) => [
    ...['MAJORITY', 'ALL', 'MAJORITY_COMMITTED', 'ALL_COMMITTED'].map((level) =>
      step(`${op} for ${level}`, op, { index: 3, level }),
    ),
    step(`${op} in vain`, op, { index: FAR_AWAY }),
  ]),
  ...['send', 'ioSend'].flatMap((op) => [
    step(`${op} that fails when applied`, op, { text: 'FAIL' }),
    step(`${op} that is refused before the log`, op, { text: 'REJECT' }),
  ]),
  // In Ratis, a read waits forever if the last entry failed to apply.
  step('write after failures', 'send', { text: 'x' }),
  ...['read', 'ioRead'].map((op) => step(`${op} that fails`, op, { text: 'WHAT' })),
  step('message stream', 'stream', { text: 'a message in four parts of 8', pieceBytes: 8 }),
  step('group list', 'groupList', { server: LEADER }),
  step('group info of the leader', 'groupInfo', { server: LEADER }),
  step('group info of a follower', 'groupInfo', { server: FOLLOWER }),
  step('group add', 'groupAdd', {
    server: FOLLOWER,
    group: OTHER_GROUP,
    peers: `${FOLLOWER}|127.0.0.1:1|||0`,
  }),
  step('group add again', 'groupAdd', {
    server: FOLLOWER,
    group: OTHER_GROUP,
    peers: `${FOLLOWER}|127.0.0.1:1|||0`,
  }),
  step('group remove', 'groupRemove', { server: FOLLOWER, group: OTHER_GROUP }),
  step('group remove again', 'groupRemove', { server: FOLLOWER, group: OTHER_GROUP }),
  step('snapshot', 'snapshot', { server: FOLLOWER }),
  step('snapshot of the leader', 'snapshot', { server: LEADER }),
  step('pause of elections', 'pauseElection', { server: FOLLOWER }),
  step('end of the pause', 'resumeElection', { server: FOLLOWER }),
  step('transfer to the leader itself', 'transfer', { server: LEADER, timeoutMs: 3000 }),
  step('transfer to nobody known', 'transfer', { server: 'm9', timeoutMs: 3000 }),
  { ...step('client that first asks a follower', 'send', { text: 'a' }), newClient: FOLLOWER },
  { ...step('blocking one', 'ioSend', { text: 'b' }), newClient: FOLLOWER },
  { ...step('thrown before the log', 'send', { text: 'THROW' }), newClient: LEADER, attempts: 1 },
  {
    ...step('blocking, thrown before the log', 'ioSend', { text: 'THROW' }),
    newClient: LEADER,
    attempts: 1,
  },
  { ...step('unordered watch that fails', 'watch', { index: 2 }), newClient: FOLLOWER },
];

export interface ScriptedRun {
  readonly proxy: RecordingProxy;
  /** What the client got in each step. */
  readonly outcomes: ReadonlyMap<string, string>;
  readonly names: ReadonlyMap<string, string>;
}

async function outcomeOf(client: LabClient, { op, args }: Step): Promise<string> {
  try {
    if (op === 'groupList') {
      await client.groupList(String(args?.['server']));
    } else if (op === 'groupInfo') {
      await client.groupInfo(String(args?.['server']));
    } else {
      await client.call(op, args);
    }
    return 'success';
  } catch (error) {
    if (error instanceof PeerCallError) return error.type;
    throw error;
  }
}

/** The steps with these kinds of client and servers, recorded. */
export function runClientScript(
  steps: readonly Step[],
  client: MemberKind,
  servers: MemberKind,
): Promise<ScriptedRun> {
  return undisturbed(() => runOnce(steps, client, servers));
}

async function runOnce(
  steps: readonly Step[],
  client: MemberKind,
  servers: MemberKind,
): Promise<ScriptedRun> {
  const proxy = new RecordingProxy();
  proxy.phase = 'start';
  await using cluster = await MixedCluster.start({
    kinds: [servers, servers, servers],
    proxy,
    properties: {
      // Heartbeats, which carry the commit index, may be a second apart.
      'raft.server.watch.timeout': '3s',
      // The timing of metadata entries would make indices differ from run to run.
      'raft.server.log.log-metadata.enabled': 'false',
    },
    leader: LEADER,
  });
  const leader = await cluster.waitForLeader();
  if (leader !== LEADER) throw new DisturbedError(`${leader} leads`);
  const { term } = await cluster.waitForAgreement();
  const outcomes = new Map<string, string>();
  const main = await cluster.client(client, LEADER, { attempts: ATTEMPTS });
  for (const one of steps) {
    const { newClient, attempts = ATTEMPTS } = one;
    const own =
      newClient === undefined ? main : await cluster.client(client, newClient, { attempts });
    proxy.phase = one.title;
    outcomes.set(one.title, await outcomeOf(own, one));
    // So that each follower reports the same commit index in each run.
    await cluster.waitForAgreement();
    if (own !== main) await own.end();
  }
  proxy.phase = 'close';
  await main.end();
  const { term: last } = await cluster.waitForAgreement();
  if (last !== term) throw new DisturbedError(`the run began in term ${term} and ended in ${last}`);
  await proxy.close();
  const { uuid } = cluster.group.groupId;
  const names = new Map([
    [uuid, 'GROUP'],
    [uuid.slice(-12).toUpperCase(), 'GROUP'],
    ...cluster.group.peers.map(({ id, address }) => [address, `address of ${id}`] as const),
  ]);
  return { proxy, outcomes, names };
}
