import type { Reply, Step } from './steps.js';

/** Executes a step. The title identifies it in the documentation. */
export type Play = (title: string, step: Step) => Promise<Reply>;

/** Short, as both stores have to wait for it. */
const TTL_MS = 2_000;

const revisionOf = ({ revision = 0 }: Reply): number => revision;

async function itemsAndRanges(play: Play): Promise<void> {
  await play('put', { do: 'put', key: 'a', value: '1' });
  await play('put again', { do: 'put', key: 'a', value: '2' });
  await play('get', { do: 'get', key: 'a' });
  await play('get what is not there', { do: 'get', key: 'b' });
  await play('put without a key', { do: 'put', key: '', value: '1' });
  for (const key of ['l/1', 'l/2', 'l/3', 'm']) {
    await play(`put ${key}`, { do: 'put', key, value: key });
  }
  await play('list a prefix', { do: 'list', key: 'l/' });
  await play('list the first of a prefix', { do: 'list', key: 'l/', limit: 2 });
  await play('list the last of a prefix', { do: 'list', key: 'l/', limit: 1, reverse: true });
  await play('list keys only', { do: 'list', key: 'l/', keysOnly: true });
  await play('list a prefix without items', { do: 'list', key: 'none/' });
  await play('delete', { do: 'delete', key: 'a' });
  await play('delete what is not there', { do: 'delete', key: 'a' });
  await play('put what was deleted', { do: 'put', key: 'a', value: '3' });
  await play('get what was deleted and put', { do: 'get', key: 'a' });
  await play('delete a prefix', { do: 'deletePrefix', key: 'l/' });
  await play('put o/\u{ffee}', { do: 'put', key: 'o/\u{ffee}', value: '' });
  await play('put o/\u{1f600}', { do: 'put', key: 'o/\u{1f600}', value: '' });
  await play('the order of keys beyond U+FFFF', { do: 'list', key: 'o/', keysOnly: true });
}

async function conditions(play: Play): Promise<void> {
  const create = { do: 'compareAndSet', key: 'c', revision: 0, value: '1' } as const;
  const created = revisionOf(await play('create', create));
  await play('create what is there', create);
  const set = { do: 'compareAndSet', key: 'c', revision: created, value: '2' } as const;
  await play('compare and set', set);
  await play('compare and set with an old revision', set);
  await play('get what was set', { do: 'get', key: 'c' });

  const holds = (title: string, ...all: Extract<Step, { do: 'transaction' }>['if']) =>
    play(title, { do: 'transaction', if: all, operations: [] });
  const c = { key: 'c' } as const;
  await holds('a value is equal', { ...c, relation: '=', value: '2' });
  await holds('a value is greater', { ...c, relation: '>', value: '1' });
  await holds('a value is less', { ...c, relation: '<', value: '10' });
  await holds('a value differs', { ...c, relation: '!=', value: '2' });
  await holds('a version is greater', { ...c, relation: '>', version: 1 });
  await holds('the creation is equal', { ...c, relation: '=', created });
  await holds('a revision is less', { ...c, relation: '<', revision: created });
  await holds(
    'one of two conditions fails',
    { ...c, relation: '=', value: '2' },
    {
      ...c,
      relation: '=',
      version: 1,
    },
  );
  const missing = { key: 'missing' } as const;
  await holds('the version of what is not there is 0', { ...missing, relation: '=', version: 0 });
  await holds('what is not there has an empty value', { ...missing, relation: '=', value: '' });
  await holds('what is not there has another value', { ...missing, relation: '!=', value: 'x' });
}

async function transactions(play: Play): Promise<void> {
  const transaction: Step = {
    do: 'transaction',
    if: [{ key: 't/1', relation: '=', version: 0 }],
    operations: [
      { do: 'put', key: 't/1', value: 'one' },
      { do: 'put', key: 't/2', value: 'two' },
      { do: 'get', key: 't/1' },
      { do: 'list', key: 't/' },
    ],
    otherwise: [
      { do: 'delete', key: 't/1' },
      { do: 'list', key: 't/' },
    ],
  };
  await play('a transaction sees what it has written', transaction);
  await play('a transaction does the other thing', transaction);
  await play('a transaction puts one key twice', {
    do: 'transaction',
    if: [],
    operations: [
      { do: 'put', key: 't/3', value: '1' },
      { do: 'put', key: 't/3', value: '2' },
    ],
  });
}

async function watches(play: Play): Promise<void> {
  const first = revisionOf(await play('put w/1', { do: 'put', key: 'w/1', value: '1' }));
  const watch = { do: 'watch', key: 'w/', prefix: true, after: first } as const;
  const early = play('watch what is to come', { ...watch, count: 2 });
  await play('change several at once', {
    do: 'transaction',
    if: [],
    operations: [
      { do: 'put', key: 'w/2', value: '2' },
      { do: 'delete', key: 'w/1' },
      { do: 'put', key: 'other', value: '' },
    ],
  });
  await early;
  await play('put w/2', { do: 'put', key: 'w/2', value: '3' });
  await play('delete w/', {
    do: 'transaction',
    if: [],
    operations: [{ do: 'deletePrefix', key: 'w/' }],
  });
  await play('watch what has been', { ...watch, count: 4 });
  await play('watch one key', { do: 'watch', key: 'w/2', after: first, count: 3 });
}

async function leases(play: Play): Promise<void> {
  await play('open a session', { do: 'open', session: 'lease', ttlMs: TTL_MS });
  const put = { do: 'put', value: '', session: 'lease' } as const;
  const first = revisionOf(await play('put with a lease', { ...put, key: 's/2' }));
  await play('put another with the lease', { ...put, key: 's/1' });
  await play('put a third with the lease', { ...put, key: 's/3' });
  await play('put it without', { do: 'put', key: 's/3', value: '' });
  await play('list what has a lease', { do: 'list', key: 's/' });
  await play('end the lease', { do: 'close', session: 'lease' });
  await play('list what is left', { do: 'list', key: 's/' });
  await play('put with a lease that is over', { ...put, key: 's/4' });
  const watch = { do: 'watch', key: 's/', prefix: true } as const;
  await play('watch a lease end', { ...watch, after: first, count: 5 });

  await play('open a session that dies', { do: 'open', session: 'dying', ttlMs: TTL_MS });
  const mine = { do: 'put', key: 's/5', value: '', session: 'dying' } as const;
  const last = revisionOf(await play('put what dies', mine));
  await play('the client dies', { do: 'die', session: 'dying' });
  await play('its lease ends by itself', { ...watch, after: last, count: 1 });
}

async function locks(play: Play): Promise<void> {
  for (const session of ['x', 'y', 'z']) {
    await play(`open ${session}`, { do: 'open', session, ttlMs: TTL_MS });
  }
  const name = 'job';
  await play('lock', { do: 'lock', session: 'x', name });
  await play('try to lock', { do: 'tryLock', session: 'y', name });
  const waiting = play('wait for the lock', { do: 'lock', session: 'y', name });
  await play('unlock', { do: 'unlock', session: 'x', name });
  await waiting;
  await play('the holder dies', { do: 'die', session: 'y' });
  await play('lock after the death of the holder', { do: 'lock', session: 'z', name });
  await play('unlock again', { do: 'unlock', session: 'z', name });
  await play('try to lock what is free', { do: 'tryLock', session: 'x', name });
  await play('close x', { do: 'close', session: 'x' });
  await play('lock what was held by a lease', { do: 'lock', session: 'z', name });
  await play('close z', { do: 'close', session: 'z' });
}

async function elections(play: Play): Promise<void> {
  for (const session of ['p', 'q']) {
    await play(`open ${session}`, { do: 'open', session, ttlMs: TTL_MS });
  }
  const name = 'leadership';
  await play('nobody leads', { do: 'leader', session: 'q', name });
  await play('campaign', { do: 'campaign', session: 'p', name, value: 'p' });
  await play('who leads', { do: 'leader', session: 'q', name });
  await play('proclaim', { do: 'proclaim', session: 'p', name, value: 'p:80' });
  await play('who leads by now', { do: 'leader', session: 'q', name });
  const waiting = play('campaign beside a leader', {
    do: 'campaign',
    session: 'q',
    name,
    value: 'q',
  });
  await play('resign', { do: 'resign', session: 'p', name });
  await waiting;
  await play('who leads after that', { do: 'leader', session: 'q', name });
  await play('close p', { do: 'close', session: 'p' });
  await play('close q', { do: 'close', session: 'q' });
}

/** Runs the steps for all features that both stores have. */
export async function playAll(play: Play): Promise<void> {
  await itemsAndRanges(play);
  await conditions(play);
  await transactions(play);
  await watches(play);
  await leases(play);
  await locks(play);
  await elections(play);
}
