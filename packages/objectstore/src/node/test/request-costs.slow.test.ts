/**
 * Counts what requests cost, and compares that with `testdata/request-costs.txt`, which explains
 * the columns. Background work can only add to a count, so each is the least of several rounds.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { HttpClient, type Options } from '../../s3/test/http-client.test-support.js';
import { x } from '../../s3/test/store.test-support.js';
import { hasThreads } from '../gateway/threads.test-support.js';
import { reservePorts } from '../ports.js';
import { type StoreNode, startNodeOn } from '../store-node.js';
import { CostCounters } from './cost-counters.test-support.js';

const COLUMNS = ['entries', 'reads', 'writes', 'syncs', 'messages', 'promises'] as const;
type Costs = Record<(typeof COLUMNS)[number], number>;
/** A request is repeated until its counts fit the table, within these numbers of rounds. */
const [MIN_ROUNDS, ROUNDS] = [4, 24];
const GROUP = 24;
const KIB = 1024;

/** By the name of the node and that of the request. */
const TABLE = new Map(
  readFileSync(new URL('testdata/request-costs.txt', import.meta.url), 'utf8')
    .split('\n')
    .filter((line) => line.includes('|'))
    .map((line) => line.split('|').map((cell) => cell.trim()))
    .map(([node, request, ...counts]) => [`${node}: ${request}`, counts.map(Number)]),
);

type Request = readonly [method: string, target: string, options?: Options];

const times = <Item>(count: number, make: (n: number) => Item): Item[] =>
  Array.from({ length: count }, (_, n) => make(n));
const ENCRYPTED = { 'x-amz-server-side-encryption': 'AES256' };
const put = (key: string, bytes: number, headers = {}): Request => [
  'PUT',
  `/bucket/${key}`,
  { body: Buffer.alloc(bytes), headers },
];

function deletion(keys: readonly string[]): Request {
  const body = x('Delete', ...keys.map((key) => x('Object', x('Key', key))));
  return ['POST', '/bucket?delete', { body }];
}

/** The objects that a round reads or deletes. No cache has them, since the node has restarted. */
const storedKeysOf = (round: number): string[] => [
  `read-${round}`,
  `deleted-${round}`,
  ...times(GROUP, (n) => `group-${round}-${n}`),
  ...times(GROUP, (n) => `batch-${round}-${n}`),
];

/** The requests of one round, which arrive together. */
const WORK: Readonly<Record<string, (round: number) => Request[]>> = {
  'GET, 20 KiB': (round) => [['GET', `/bucket/read-${round}`]],
  'the same GET again': () => [['GET', '/bucket/read-0']],
  [`${GROUP} GETs`]: (round) => times(GROUP, (n) => ['GET', `/bucket/group-${round}-${n}`]),
  DELETE: (round) => [['DELETE', `/bucket/deleted-${round}`]],
  [`DeleteObjects, ${GROUP} keys`]: (round) => [
    deletion(times(GROUP, (n) => `batch-${round}-${n}`)),
  ],
  'PUT, 4 KiB': (round) => [put(`tiny-${round}`, 4 * KIB)],
  'PUT, 20 KiB': (round) => [put(`small-${round}`, 20 * KIB)],
  'PUT, 1 MiB': (round) => [put(`large-${round}`, 1024 * KIB)],
  'PUT, 1 MiB, SSE-S3': (round) => [put(`secret-${round}`, 1024 * KIB, ENCRYPTED)],
  [`${GROUP} PUTs, 1 KiB`]: (round) => times(GROUP, (n) => put(`many-${round}-${n}`, KIB)),
};

const counters = new CostCounters();

function signerOf({ accessKey, s3Endpoint }: StoreNode): HttpClient {
  const credentials = { accessKeyId: accessKey!.id, secretAccessKey: accessKey!.secret };
  return new HttpClient(Number(new URL(s3Endpoint!).port), credentials);
}

/** Sends each request on a connection of its own. Node's client would add many promises. */
function exchange(sockets: readonly Socket[], signer: HttpClient, requests: readonly Request[]) {
  const messages = requests.map(([method, target, options]) => {
    const headers = Object.entries(signer.sign(method, target, options).headers);
    const lines = [`${method} ${target} HTTP/1.1`, ...headers.map((one) => one.join(': '))];
    const head = Buffer.from(`${lines.join('\r\n')}\r\n\r\n`);
    return Buffer.concat([head, Buffer.from(options?.body ?? '')]);
  });
  return new Promise<string[]>((resolve) => {
    const statuses: string[] = [];
    const take = (bytes: Buffer): void => {
      statuses.push(...(bytes.toString('latin1').match(/(?<=^HTTP\/1\.1 )\d{3}/) ?? []));
      if (statuses.length === requests.length) resolve(statuses);
    };
    for (const [n, message] of messages.entries()) {
      sockets[n]!.removeAllListeners('data').on('data', take).write(message);
    }
  });
}

function entriesOf({ raftServers: { om, datanode } }: StoreNode): number {
  const divisions = [om!, datanode!].flatMap((server) =>
    server.groupIds.map((id) => server.findDivision(id)!),
  );
  return divisions.reduce((sum, { appliedIndex }) => sum + appliedIndex, 0);
}

async function costsOf(node: StoreNode, send: () => Promise<string[]>): Promise<Costs> {
  await counters.flush();
  const before = { ...counters.totals, entries: entriesOf(node) };
  const statuses = await send();
  const after = { ...counters.totals, entries: entriesOf(node) };
  assert.deepEqual(
    statuses.filter((status) => !status.startsWith('2')),
    [],
  );
  await counters.flush();
  after.writes = counters.totals.writes;
  return Object.fromEntries(COLUMNS.map((name) => [name, after[name] - before[name]])) as Costs;
}

/** Promises differ between releases of Node. Groups and messages depend on the order of events. */
function fits(column: keyof Costs, isGroup: boolean, measured: number, listed = 0): boolean {
  if (column === 'messages' || (isGroup && column !== 'promises')) return measured <= listed;
  if (isGroup) return measured <= listed && measured >= listed / 2;
  return column === 'promises' ? Math.abs(measured - listed) <= listed / 8 : measured === listed;
}

const NODES = {
  'one drive': { diskCount: 0, minThreads: 0 },
  'one drive, thread': { diskCount: 0, minThreads: 1 },
  'four drives, thread': { diskCount: 4, minThreads: 1 },
};

for (const [name, { diskCount, minThreads }] of Object.entries(NODES)) {
  const skip = minThreads > 0 && !hasThreads;
  test(`requests cost what the table says: ${name}`, { skip }, async (t) => {
    const root = await mkdtemp(join(tmpdir(), 'kontiki-costs-'));
    const ports = await reservePorts();
    t.after(() => Promise.all([ports.release(), rm(root, { recursive: true })]));
    const start = () =>
      startNodeOn(counters.newPlatform(), {
        directory: join(root, 'node'),
        port: ports.port,
        buckets: ['bucket'],
        masterKeys: [Buffer.alloc(32, 1).toString('base64')],
        ...(diskCount > 0 && { disks: times(diskCount, (n) => join(root, `disk${n}`)) }),
        ...(diskCount > 0 && { redundancy: 'rs-2-2' }),
        s3: { port: 0, settings: { minThreads } },
        om: { settings: { inlineDelayMs: 3_600_000 } },
      });
    {
      await using first = await start();
      const store = (key: string) => first.client.put('bucket', key, Buffer.alloc(20 * KIB));
      for (let round = 0; round < ROUNDS; round++)
        await Promise.all(storedKeysOf(round).map(store));
    }
    await using node = await start();
    const signer = signerOf(node);
    const sockets = times(GROUP, () => connect(signer.port, '127.0.0.1').setNoDelay());
    await Promise.all(sockets.map((socket) => once(socket, 'connect')));
    const wrong: string[] = [];
    for (const [title, requestsOf] of Object.entries(WORK)) {
      const listed = TABLE.get(`${name}: ${title}`) ?? [];
      const isGroup = requestsOf(0).length > 1;
      let least = COLUMNS.map(() => Number.POSITIVE_INFINITY);
      const isRight = () => COLUMNS.every((one, n) => fits(one, isGroup, least[n]!, listed[n]));
      for (let round = 0; round < MIN_ROUNDS || (round < ROUNDS && !isRight()); round++) {
        const costs = await costsOf(node, () => exchange(sockets, signer, requestsOf(round)));
        least = COLUMNS.map((column, n) => Math.min(least[n]!, costs[column]));
      }
      if (!isRight()) wrong.push([name, title, ...least].join(' | '));
    }
    for (const socket of sockets) socket.destroy();
    assert.equal(wrong.length, 0, `change the code, or these rows:\n${wrong.join('\n')}`);
  });
}
