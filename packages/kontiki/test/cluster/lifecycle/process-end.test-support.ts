/**
 * A program that starts servers and clients, closes them in the way that its argument names, and
 * prints the resources that are still open. It exits by itself if there are none.
 */
import { readdirSync, readlinkSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftClient } from '#src/client/index.js';
import { ReplicationLevel } from '#src/protocol/requests.js';
import { eventually } from '#src/testing/eventually.js';
import type { MiniCluster } from '#src/testing/mini-cluster.js';
import { findFreePorts } from '#src/testing/process/index.js';
import { bytes } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';
import { clientOf, startCluster } from '../client/client-errors.test-support.js';

function cluster(servers = 3, options = {}): Promise<MiniCluster> {
  return startCluster({ servers, stateMachine: () => new TestStateMachine(), options });
}

function machineOf(group: MiniCluster, id: string): TestStateMachine {
  return group.division(id).stateMachine as TestStateMachine;
}

/** A resource that is open for longer counts as leaked. */
const GONE_MS = 20_000;

/** Sends requests of many kinds; their results do not matter here. */
function requestAll(client: RaftClient): Promise<unknown> {
  const requests: Promise<unknown>[] = [];
  for (let i = 0; i < 20; i++) {
    requests.push(client.async().send(bytes(`a${i}`), { replication: ReplicationLevel.ALL }));
    requests.push(client.async().sendReadOnly(bytes('all')));
    requests.push(client.async().sendReadOnlyUnordered(bytes('all')));
    requests.push(client.async().watch(1000 + i, ReplicationLevel.MAJORITY));
  }
  return Promise.allSettled(requests);
}

const WAYS: Readonly<Record<string, () => Promise<unknown>>> = {
  'in order': async () => {
    const group = await cluster();
    const client = clientOf(group);
    await client.io().send(bytes('a'));
    await client.io().sendReadOnly(bytes('all'));
    await client.close();
    await group.close();
  },
  'servers before a client with open requests': async () => {
    const group = await cluster();
    const client = RaftClient.create({ group: group.group, leaderId: 'n0' });
    await client.io().send(bytes('a'));
    const ended = requestAll(client);
    await group.close();
    await client.close();
    await ended;
  },
  'a client with open requests before its servers': async () => {
    const group = await cluster();
    const client = clientOf(group);
    const ended = requestAll(client);
    await client.close();
    await group.close();
    await ended;
  },
  'a client that found no server': async () => {
    const group = await cluster(1);
    const peers = [await group.createPeer()];
    const client = RaftClient.create({ group: { ...group.group, peers } });
    const ended = requestAll(client);
    await sleep(300);
    await client.close();
    await ended;
    await group.close();
  },
  'in the middle of a start': async () => {
    const group = await cluster();
    await group.stopServer('n2');
    const starting = group.startServer('n2').catch(() => undefined);
    await group.close();
    await starting;
  },
  'after a start that failed': async () => {
    const group = await cluster();
    const owner = group.server('n2');
    group.servers.delete('n2');
    // Its directory is in use.
    const isRefused = await group.startServer('n2').then(
      () => false,
      () => true,
    );
    if (!isRefused) throw new Error('two servers share a directory');
    await owner.close();
    await group.close();
  },
  'in the middle of an election': async () => {
    const group = await cluster();
    for (const id of ['n0', 'n1']) await group.stopServer(id);
    await eventually('n2 asks for votes', () => group.division('n2').leaderId === undefined);
    await sleep(300);
    await group.close();
  },
  'with a state machine that does not answer': async () => {
    const group = await cluster(1, { 'kontiki.server.close.timeout': 300 });
    const client = clientOf(group);
    machineOf(group, 'n0').hold('query');
    machineOf(group, 'n0').hold('close');
    const gate = machineOf(group, 'n0').hold('applyTransaction');
    const ended = requestAll(client);
    await eventually('it applies', () => gate.passes > 0);
    // Close the server directly, since closing the cluster would release its state machine.
    await group.server('n0').close();
    await group.close();
    await client.close();
    await ended;
  },
  'while a snapshot is written': async () => {
    const group = await cluster(1);
    const client = clientOf(group);
    await client.io().send(bytes('a'));
    const gate = machineOf(group, 'n0').hold('takeSnapshot');
    const taken = client
      .snapshotManagement('n0')
      .create(30_000, { force: true })
      .catch(() => undefined);
    await eventually('it is taken', () => gate.passes > 0);
    const closed = group.close();
    gate.open();
    await closed;
    await client.close();
    await taken;
  },
  paused: async () => {
    const group = await cluster();
    await group.division('n1').pause();
    await group.close();
  },
};

/** What keeps the process alive, and its files and sockets, apart from its standard streams. */
function openThings(): string[] {
  const resources = process
    .getActiveResourcesInfo()
    .filter((name) => !['PipeWrap', 'TTYWrap'].includes(name));
  const files: string[] = [];
  if (process.platform === 'linux') {
    for (const fd of readdirSync('/proc/self/fd')) {
      let target = '';
      try {
        target = readlinkSync(`/proc/self/fd/${fd}`);
      } catch {
        // This was the descriptor of the listing itself.
        continue;
      }
      const isOurs = target.includes('kontiki-') || target.startsWith('socket:');
      if (isOurs && Number(fd) > 2) files.push(target);
    }
  }
  return [...resources, ...files];
}

const way = WAYS[process.argv[2] ?? ''];
if (way !== undefined) {
  // A socket guards the ports of this process until it ends.
  await findFreePorts(1);
  const before = new Set(openThings());
  await way();
  let open: string[];
  // Closed handles are released within the next few event-loop ticks.
  const untilMs = performance.now() + GONE_MS;
  do {
    await new Promise((resolve) => setImmediate(resolve));
    open = openThings().filter((thing) => !before.has(thing));
  } while (open.length > 0 && performance.now() < untilMs);
  process.stdout.write(JSON.stringify(open));
}

/** The names of the shutdown variants. */
export const WAY_NAMES = Object.keys(WAYS);
