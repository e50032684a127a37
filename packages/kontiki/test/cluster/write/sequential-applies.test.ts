import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { BaseStateMachine, type TransactionContext } from '#src/index.js';
import { checkStateMachine } from '#src/testing/compliance/index.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, text } from '#src/testing/recording-state-machine.js';

/** Loses updates when its applies overlap. */
class Counter extends BaseStateMachine {
  count = 0;

  override async applyTransaction(context: TransactionContext): Promise<Uint8Array> {
    const before = this.count;
    await setImmediate();
    if (text(context.logData) === 'reject') throw new Error('rejected');
    this.count = before + 1;
    return this.query();
  }

  override query(): Uint8Array {
    return bytes(String(this.count));
  }
}

test('sequential applies do not overlap, and continue after a rejection', async () => {
  let sequentialApplies = true;
  const stateMachine = () => new Counter({ sequentialApplies });
  await using cluster = await MiniCluster.start({ servers: 1, stateMachine });
  const messages = Array.from({ length: 21 }, (_, i) => bytes(i === 5 ? 'reject' : 'add'));
  await Promise.allSettled(messages.map((message) => cluster.write(message)));
  const count = () => (cluster.division('n0').stateMachine as Counter).count;
  const replayed = async () => {
    await cluster.stopServer('n0');
    await cluster.startServer('n0');
    await cluster.waitForAgreement();
    return count();
  };
  assert.equal(count(), 20);
  assert.equal(await replayed(), 20);
  sequentialApplies = false;
  assert.ok((await replayed()) < 20, 'applies overlap by default');
});

test('checkStateMachine runs applies one at a time only when asked to', async () => {
  const check = (sequentialApplies: boolean) => {
    const create = () => new Counter({ sequentialApplies });
    const transactions = () => Array.from({ length: 200 }, () => bytes('add'));
    const subject = { create, transactions, queries: [bytes('')] };
    return checkStateMachine(subject, { runs: 1, transactions: 20 });
  };
  assert.ok((await check(true)).entries > 0);
  await assert.rejects(check(false), /deterministic/);
});
