import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftClient } from '#src/client/index.js';
import { testPool } from '#src/rpc/threads/elastic/pool.test-support.js';
import type { TransactionContext } from '#src/statemachine/types.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { RecordingStateMachine } from '#src/testing/recording-state-machine.js';

/** Keeps only the number with which each large write begins. */
class Numbers extends RecordingStateMachine {
  override applyTransaction({ logData }: TransactionContext) {
    this.applied.push(Buffer.from(logData!.subarray(0, 8)).toString().trim());
    return undefined;
  }
}

/** A busy test machine must cause no election by itself. */
const TIMEOUTS = {
  'raft.server.rpc.timeout.min': '10s',
  'raft.server.rpc.timeout.max': '11s',
  'raft.server.rpc.first-election.timeout.min': '100ms',
  'raft.server.rpc.first-election.timeout.max': '300ms',
};

/** Every few writes have several parts, between which a stream must not move. */
async function write(client: RaftClient, next: () => number, sizeBytes: number): Promise<void> {
  const number = next();
  const content = Buffer.from(`${number}`.padEnd(sizeBytes));
  if (number % 3 === 0)
    await client.messageStream().streamAsync(content, { submessageBytes: 10_000 });
  else await Promise.all([client.async().send(content), client.async().send(`${next()}`)]);
  await client.async().sendReadOnlyUnordered('count');
}

test('threads start and end under writes, and no request is repeated or overtaken', async () => {
  const { pool, machine, transport, lines } = testPool(3);
  const machines: Numbers[] = [];
  await using _transport = { [Symbol.asyncDispose]: () => transport.close() };
  await using cluster = await MiniCluster.start({
    ...{ groups: 2, rpc: 'grpc', transport },
    stateMachine: () => machines[machines.push(new Numbers()) - 1]!,
    options: TIMEOUTS,
  });
  const divisions = () =>
    [...cluster.servers.values()].flatMap((server) =>
      cluster.groups.map(({ groupId }) => server.getDivision(groupId)),
    );
  const termsOf = () => divisions().map(({ currentTerm }) => currentTerm);

  let sizeBytes = 40_000;
  let isOver = false;
  let mayRetry = true;
  const counts = cluster.groups.map(() => 0);
  const retryPolicy = {
    handle: () => ({ shouldRetry: mayRetry, sleepMs: 20 }),
  };
  const writing = cluster.groups.map(async (group, at) => {
    await using client = cluster.client({ group, retryPolicy });
    while (!isOver) {
      await write(client, () => counts[at]!++, sizeBytes);
      if (sizeBytes < 100) await new Promise((resolve) => setTimeout(resolve, 500));
    }
  });
  const failure = Promise.all(writing);
  const until = (what: string, isTrue: () => boolean) =>
    Promise.race([eventually(what, isTrue), failure]);
  const moreWrites = (before = [...counts]) =>
    until('more writes', () => counts.every((count, at) => count > before[at]! + 4));

  try {
    await moreWrites();
    mayRetry = false;
    const terms = termsOf();
    machine.mainIsBusy = true;
    await until(
      'connections on threads',
      () => pool.serving.filter(({ load }) => load > 3).length > 1,
    );
    const checks = machine.checks;
    await until('more moves', () => machine.checks > checks + 50);
    await moreWrites();

    machine.mainIsBusy = false;
    sizeBytes = 8;
    await until('no thread', () => pool.threadCount === 0);
    await moreWrites();
    assert.deepEqual(termsOf(), terms);
  } finally {
    isOver = true;
  }
  await failure;
  const total = counts.reduce((sum, count) => sum + count);
  await eventually(
    'all writes everywhere',
    () => machines.flatMap(({ applied }) => applied).length === 3 * total,
  );
  for (const { applied } of machines) assert.deepEqual(applied, [...applied.keys()].map(String));
  assert.deepEqual(lines, []);
});
