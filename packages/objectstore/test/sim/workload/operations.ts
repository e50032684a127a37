/** What the clients do. To add an operation, add a row. */
import type { SeededRandom } from 'kontiki/internal/simulator';
import { isStoreError } from '#src/model/errors.js';
import { S3_VOLUME } from '#src/model/namespace.js';
import { bytesOf, sizeOf, type Value } from '../../chaos/contents.js';
import type { Run } from '../run.js';
import { DAY_MS } from '../settings.js';
import { BRIEF, FLAT, TREE } from './buckets.js';
import type { Client } from './client.js';
import { type Endpoint, type S3Endpoint, split } from './endpoints.js';
import { IMPORT_OPERATIONS } from './imports.js';
import { PROTECTION_OPERATIONS } from './protection.js';
import { RIGHTS_OPERATIONS } from './rights.js';
import { SNAPSHOT_OPERATIONS } from './snapshots.js';
import { SYNC_OPERATIONS } from './synced-files.js';
import { TRASH_OPERATIONS } from './trash.js';
import { VERSION_OPERATIONS } from './versions.js';

export interface OperationContext {
  readonly run: Run;
  readonly random: SeededRandom;
  readonly client: Client;
  readonly gateway: S3Endpoint;
  /** That gateway, or the client. */
  readonly endpoint: Endpoint;
}

export interface Operation {
  readonly name: string;
  /** One of 10 or more is in every run. */
  readonly weight: number;
  run(context: OperationContext): Promise<unknown>;
}

const LARGE_BYTES = 257 * 1024;
/** The keys that are written once, so that at any time it is known what they must hold. */
export const ONCE = '/once/';

const drawSize = (run: Run, random: SeededRandom): number =>
  random.chance(run.scenario.largePercent) ? LARGE_BYTES + random.below(8000) : random.below(1500);

const contendedKey = (random: SeededRandom): string => `${FLAT}/hot/${random.below(4)}`;

const newKey = ({ run, random }: OperationContext, bucket = random.pick([FLAT, TREE])): string =>
  `${bucket}${ONCE}${run.history.written.size}`;

/** A key that was written once, and its value. It may be deleted at any time. */
function storedKey({ run, random }: OperationContext, bucket = ''): [string, Value] | undefined {
  const all = [...run.history.certainValues()];
  return random.pick(all.filter(([key]) => key.includes(`${bucket}${ONCE}`)));
}

function put({ run, random, endpoint }: OperationContext, key: string): Promise<unknown> {
  const { value, bytes } = run.ledger.newContent([drawSize(run, random)]);
  return run.history.call(endpoint.name, [{ kind: 'put', key, value }], async () => {
    await endpoint.put(key, bytes);
    return undefined;
  });
}

function remove({ run, endpoint }: OperationContext, key: string | undefined): Promise<unknown> {
  if (key === undefined) return Promise.resolve();
  return run.history.call(endpoint.name, [{ kind: 'delete', key }], async () => {
    await endpoint.delete(key);
    return undefined;
  });
}

function get(context: OperationContext): Promise<unknown> {
  const { run, random, endpoint } = context;
  const key = (random.chance(50) && storedKey(context)?.[0]) || contendedKey(random);
  return run.history.get(endpoint.name, key, () => endpoint.get(key));
}

function getRange(context: OperationContext): Promise<unknown> {
  const { run, random, client } = context;
  const [key, value] = storedKey(context) ?? [];
  if (key === undefined || value === undefined) return Promise.resolve();
  const start = random.below(sizeOf(value));
  const end = start + random.below(sizeOf(value) - start);
  return run.history.call(client.process.host, [], async () => {
    const bytes = await client.store.getBytes(...split(key), { start, end });
    if (!bytes.equals(bytesOf(value).subarray(start, end + 1))) {
      run.fail('right bytes', `the bytes ${start} to ${end} of ${key} are not those of ${value}`);
    }
    return undefined;
  });
}

function putIfAbsent({ run, random, endpoint }: OperationContext, key: string): Promise<unknown> {
  const { value, bytes } = run.ledger.newContent([drawSize(run, random)]);
  const input = {
    kind: 'compareAndSet',
    key,
    expected: undefined,
    value,
  } as const;
  return run.history.call(endpoint.name, [input], () => endpoint.put(input.key, bytes, true));
}

/** The uploads reach one gateway together, and so form groups. Some race for one key. */
function putSeveral(context: OperationContext): Promise<unknown> {
  const { run, random, gateway } = context;
  const own = { ...context, endpoint: gateway };
  const raced = `${FLAT}/raced/${run.history.written.size}`;
  const one = () => (random.chance(50) ? putIfAbsent(own, raced) : put(own, newKey(context)));
  return Promise.all(Array.from({ length: 3 + random.below(6) }, one));
}

function putParts(context: OperationContext): Promise<unknown> {
  const { run, random, endpoint } = context;
  const { value, parts } = run.ledger.newContent([drawSize(run, random), drawSize(run, random)]);
  const key = random.chance(50) ? newKey(context) : contendedKey(random);
  return run.history.call(endpoint.name, [{ kind: 'put', key, value }], async () => {
    await endpoint.putParts(key, parts);
    return undefined;
  });
}

/** The caller gives up while its bytes are on their way. */
function abortPut(context: OperationContext): Promise<unknown> {
  const { run, random, client } = context;
  const { value, bytes } = run.ledger.newContent([drawSize(run, random)]);
  const key = newKey(context);
  const controller = new AbortController();
  client.process.timers.schedule(1 + random.below(15), () => controller.abort());
  return run.history.call(client.process.host, [{ kind: 'put', key, value }], async () => {
    await client.store.put(...split(key), bytes, { signal: controller.signal });
    return undefined;
  });
}

/** The copy shares the blocks of its source, and must outlive it. */
function copy(context: OperationContext, source = storedKey(context)): Promise<unknown> {
  const { run, gateway } = context;
  const [from, value] = source ?? [];
  if (from === undefined || value === undefined) return Promise.resolve();
  const key = newKey(context);
  return run.history.call(gateway.name, [{ kind: 'put', key, value }], async () => {
    await gateway.copy(from, key);
    return undefined;
  });
}

function rename(context: OperationContext, source = storedKey(context, TREE)): Promise<unknown> {
  const { run, client } = context;
  const [from, value] = source ?? [];
  if (from === undefined || value === undefined) return Promise.resolve();
  const key = newKey(context, TREE);
  const effects = [{ kind: 'delete', key: from } as const, { kind: 'put', key, value } as const];
  return run.history.call(client.process.host, effects, async () => {
    await client.store.rename(...split(from), split(key)[1]);
    return undefined;
  });
}

/** A listing has every key that was there from its start to its end. */
function list({ run, random, endpoint }: OperationContext): Promise<unknown> {
  const bucket = random.chance(50) ? FLAT : TREE;
  const before = run.history.certainValues();
  return run.history.call(endpoint.name, [], async () => {
    const listed = new Set(await endpoint.list(bucket));
    for (const [key, value] of run.history.certainValues()) {
      if (!key.startsWith(bucket) || before.get(key) !== value || listed.has(key)) continue;
      run.fail('linearizability', `the listing of ${endpoint.name} lacks ${key}`);
    }
    return undefined;
  });
}

function putExpiring(context: OperationContext): Promise<unknown> {
  const { history, nowMs } = context.run;
  const key = `${FLAT}/${BRIEF}${history.written.size}`;
  history.expiresAtMs.set(key, nowMs + DAY_MS);
  return put(context, key);
}

/** As Ozone's clients and the first release read: they know nothing but blocks. */
function getBlocks({ run, client }: OperationContext, name: string): Promise<unknown> {
  const { om, data } = client.cluster;
  const [bucket, key] = split(name);
  return run.history.get(client.process.host, name, async () => {
    const found = await om
      .call('getKey', { volume: S3_VOLUME, bucket, key, withBlocks: true })
      .catch((error) => {
        if (!isStoreError(error, 'NoSuchKey')) throw error;
      });
    if (found === undefined) return undefined;
    if (found.blocks.some(({ inline }) => inline)) run.fail('right bytes', `${name} has no block`);
    const chunks: Uint8Array[] = [];
    for await (const chunk of data.read(found.blocks)) chunks.push(Buffer.from(chunk));
    return Buffer.concat(chunks);
  });
}

/** Uses a key at once, while its bytes may still be in the OM. */
async function putAndUse(context: OperationContext): Promise<unknown> {
  const { run, random, gateway, endpoint } = context;
  const key = newKey(context);
  await put({ ...context, endpoint: gateway }, key);
  const value = run.history.certainValues().get(key);
  if (value === undefined) return undefined;
  const uses = [
    () => run.history.get(endpoint.name, key, () => endpoint.get(key)),
    () => getBlocks(context, key),
    () => copy(context, [key, value]),
    () => (key.startsWith(TREE) ? rename(context, [key, value]) : remove(context, key)),
  ];
  return await uses[random.below(uses.length)]?.();
}

export const OPERATIONS: readonly Operation[] = [
  { name: 'put', weight: 25, run: (context) => put(context, newKey(context)) },
  { name: 'overwrite', weight: 20, run: (context) => put(context, contendedKey(context.random)) },
  { name: 'get', weight: 20, run: get },
  { name: 'delete', weight: 9, run: (context) => remove(context, storedKey(context)?.[0]) },
  { name: 'delete contended', weight: 4, run: (one) => remove(one, contendedKey(one.random)) },
  { name: 'get a range', weight: 3, run: getRange },
  { name: 'put if absent', weight: 4, run: (one) => putIfAbsent(one, contendedKey(one.random)) },
  { name: 'put in parts', weight: 4, run: putParts },
  { name: 'abort a put', weight: 4, run: abortPut },
  { name: 'copy', weight: 5, run: copy },
  { name: 'rename', weight: 3, run: rename },
  { name: 'list', weight: 3, run: list },
  { name: 'put an expiring key', weight: 3, run: putExpiring },
  ...VERSION_OPERATIONS,
  ...PROTECTION_OPERATIONS,
  { name: 'put and use at once', weight: 20, run: putAndUse },
  { name: 'get blocks', weight: 3, run: (one) => getBlocks(one, contendedKey(one.random)) },
  ...RIGHTS_OPERATIONS,
  ...TRASH_OPERATIONS,
  ...SYNC_OPERATIONS,
  ...SNAPSHOT_OPERATIONS,
  ...IMPORT_OPERATIONS,
  { name: 'put several at once', weight: 4, run: putSeveral },
];
