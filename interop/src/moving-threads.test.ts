import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { replaceSharedPool } from 'kontiki/internal';
import { eventually } from 'kontiki/testing';
import { MixedCluster } from './mixed-cluster.js';
import { StreamGroup } from './stream-group.js';

const LARGE = '.'.repeat(40_000);

/** Kontiki's members run in this process, whose main thread is as busy as the test says. */
const machine = { isBusy: false };
const pool = replaceSharedPool({
  ...{ threadsMax: 2, checkMs: 50, spareCores: () => 8, mainCores: () => 0 },
  mainBusy: () => Number(machine.isBusy),
  threadBusy: () => (machine.isBusy ? 0.5 : 0),
});

describe('threads that start and end under the writes of a java client', () => {
  for (const kinds of [
    ['kontiki', 'java', 'kontiki'],
    ['java', 'kontiki', 'kontiki'],
  ] as const) {
    it(`fail no write and cause no election in a group that ${kinds[0]} leads`, async () => {
      const cluster = await MixedCluster.start({ kinds, leader: 'm0', tls: true });
      try {
        assert.equal(await cluster.waitForLeader(), 'm0');
        const client = await cluster.client('java', 'm0', { attempts: 5 });
        const sent: string[] = [];
        const write = async (padding: string): Promise<void> => {
          const prefix = `${padding}${sent.length}-`;
          for (const [at, answer] of (await client.sendMany(prefix, 4)).entries()) {
            assert.match(answer, /^\d+$/);
            sent.push(`${prefix}${at}`.replace(LARGE, ''));
          }
          await sleep(100);
        };
        const writeUntil = (what: string, padding: string, isTrue: () => boolean) =>
          cluster.waitFor(what, () => write(padding).then(() => isTrue() || undefined));
        await write('');
        const { term } = await cluster.waitForAgreement();

        machine.isBusy = true;
        const movedFlows = () => pool.flows().filter(({ thread }) => thread !== undefined);
        await writeUntil('java on a thread', LARGE, () =>
          movedFlows().some((one) => one.costsRetry),
        );
        await writeUntil(
          'all traffic on threads',
          LARGE,
          () => movedFlows().length === pool.flows().length,
        );
        machine.isBusy = false;
        await writeUntil('no thread', '', () => pool.threadCount === 0);
        await write(LARGE);

        const agreement = await cluster.waitForAgreement();
        assert.equal(agreement.term, term);
        assert.deepEqual(
          agreement.records.map((record) => record.replace(LARGE, '')),
          sent,
        );
      } finally {
        machine.isBusy = false;
        await cluster.close();
      }
    });
  }
});

describe('threads that start under data streams', () => {
  it('fail no stream of a java client or server, which stay on their connections', async () => {
    const group = await StreamGroup.start(['kontiki', 'java', 'kontiki'], true);
    let count = 0;
    const put = async (): Promise<void> => {
      const path = `file-${count++}`;
      await group.put('java', ['n0', 'n1', 'n2'], path, 1_000_001);
      await group.expectFile(path, 1_000_001);
    };
    const putUntil = (what: string, isTrue: () => boolean) =>
      eventually(what, () => put().then(isTrue), 120_000);
    try {
      await group.lead('n0');
      await putUntil('bulk traffic', () => pool.flows().length >= 3);
      machine.isBusy = true;
      const onThreads = () => pool.flows().filter(({ thread }) => thread !== undefined).length;
      await putUntil('a move', () => onThreads() >= 3 && onThreads() === pool.flows().length);
      // A Java server forwards on ten connections in turn, some of which were asked to move.
      for (let more = 0; more < 12; more++) await put();
    } finally {
      machine.isBusy = false;
      await group.close();
    }
  });
});
