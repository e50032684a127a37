import assert from 'node:assert/strict';
import { test } from 'node:test';
import { admitCommand } from './admission.js';

const SHORT = { ofWrites: () => undefined, ofNewUploads: () => new Error('too little space') };

const EMPTY = { data: { size: 0, blocks: [] } };
const INLINE = { data: { size: 1, blocks: [], inline: {} } };
const LEASED = { data: { size: 1, blocks: [{}], leaseId: 7 } };
const OPENED = { data: { size: 0, blocks: [], openId: 7 } };

async function reachesLog(method: string, args: unknown): Promise<boolean> {
  let hasRun = false;
  const admitted = admitCommand({ method, args }, SHORT, async () => {
    hasRun = true;
  });
  await admitted.catch((error) => assert.match(error.message, /too little space/));
  return hasRun;
}

test('with little space for metadata, nothing that adds to the namespace is logged', async () => {
  for (const [method, args] of [
    ['openKey', {}],
    ['commitKey', EMPTY],
    ['commitPart', EMPTY],
    ['commitKeys', { keys: [EMPTY, INLINE] }],
    ['commitKeys', { keys: [null, { data: null }] }],
    ['copyKey', {}],
    ['createDirectory', {}],
  ] as const) {
    assert.equal(await reachesLog(method, args), false, `${method} ${JSON.stringify(args)}`);
  }
});

test('with little space for metadata, deletions and uploads that have begun go on', async () => {
  for (const [method, args] of [
    ['commitKey', LEASED],
    ['commitKey', OPENED],
    ['commitPart', OPENED],
    ['commitKeys', { keys: [EMPTY, LEASED] }],
    ['completeMultipartUpload', {}],
    ['abortMultipartUpload', {}],
    ['deleteKeys', {}],
    ['updateBucket', {}],
  ] as const) {
    assert.equal(await reachesLog(method, args), true, `${method} ${JSON.stringify(args)}`);
  }
});
