import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_OUTCOME, OutcomeLog } from './outcome-log.js';
import { OwnOutcomes } from './own-outcomes.js';

function logOf(hashes: number[], log = new OutcomeLog(0)): OutcomeLog {
  for (const [index, hash] of hashes.entries()) log.record(index, hash);
  return log;
}

const batchOf = (log: OutcomeLog, recheckIndex = 0) => ({
  oldestIndex: log.firstIndex,
  recheckIndex,
  firstIndex: log.firstIndex,
  hashes: log.bytesFrom(log.firstIndex, log.nextIndex - log.firstIndex),
  askedIndices: [],
});

function followerOf(hashes: number[]): OwnOutcomes {
  const follower = new OwnOutcomes(-1);
  logOf(hashes, follower.log);
  return follower;
}

test('a full log forgets its older half, and no hash moves to another entry', () => {
  const log = new OutcomeLog(0);
  const last = 2 ** 20 + 10;
  for (let index = 0; index <= last; index += 2) log.record(index, index + 1);
  assert.equal(log.firstIndex, 2 ** 19 + 1);
  assert.deepEqual(
    [2 ** 19, 2 ** 19 + 2, last - 1, last, last + 2].map((index) => log.at(index)),
    [NO_OUTCOME, 2 ** 19 + 3, NO_OUTCOME, last + 1, NO_OUTCOME],
  );
});

test('a follower stops at the first other outcome, until another leader agrees with it', () => {
  const follower = followerOf([5, 6, 7, 8]);
  follower.fromLeader(1, batchOf(logOf([5, 9, 9, 8])));
  assert.equal(follower.differingIndex, 1);
  follower.fromLeader(2, batchOf(logOf([5, 6, 7]), 1));
  assert.deepEqual([follower.differingIndex, follower.nextIndex], [undefined, 3]);
});

test('a follower compares again what its new leader had not compared', () => {
  const follower = followerOf([5, 6, 7]);
  follower.fromLeader(1, batchOf(logOf([5, 6, 7])));
  follower.fromLeader(2, batchOf(logOf([5, 9, 7]), 1));
  assert.equal(follower.differingIndex, 1);
});

test('a follower does not wait for outcomes that its leader lacks', () => {
  const follower = followerOf([5, 6, 7]);
  follower.fromLeader(1, batchOf(new OutcomeLog(2)));
  assert.equal(follower.nextIndex, 2);
  follower.fromLeader(2, undefined);
  assert.equal(follower.isComparedIn(2), false);
});
