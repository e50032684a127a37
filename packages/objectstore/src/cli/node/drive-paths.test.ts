import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countDrives, policyForDrives } from '../../node/config/default-policy.js';
import { expandDrives, policyOfStorageClass, repeatedDisks } from './drive-paths.js';

test("ranges of drives are expanded as MinIO's are", () => {
  assert.deepEqual(expandDrives(['/data{1...3}', '/x']), ['/data1', '/data2', '/data3', '/x']);
  assert.deepEqual(expandDrives(['/d{09...10}/{1...2}']), ['/d09/1', '/d09/2', '/d10/1', '/d10/2']);
  for (const typo of ['/data{1..4}', '/data{1...4', '/data1...4}', '/data{a...d}']) {
    assert.throws(() => expandDrives([typo]), /write a range as \{1\.\.\.4\}/);
  }
  assert.deepEqual(repeatedDisks('/d{1...2}/s', ['/a{b..']), ['/a{b..', '/d1/s', '/d2/s']);
  assert.throws(() => expandDrives(['/data{4...1}']), /runs backwards/);
  assert.throws(() => expandDrives(['/{1...99}/{1...99999999999}']), /at most 256 drives/);
});

test('drives get as much parity as MinIO gives them, unless the user says otherwise', () => {
  assert.deepEqual(
    [1, 2, 3, 4, 5, 6, 7, 8, 16, 24].map((drives) => policyForDrives(drives) ?? '-').join(' '),
    '- mirror-2 rs-2-1 rs-2-2 rs-3-2 rs-3-3 rs-4-3 rs-4-4 rs-12-4 rs-12-4',
  );
  assert.equal(policyOfStorageClass('EC:1', 4), 'rs-3-1');
  assert.equal(policyOfStorageClass('EC:0', 4), 'replicas');
  for (const text of ['EC:3', 'ec2', 'EC:-1']) {
    assert.throws(() => policyOfStorageClass(text, 4), /with 4 drives, give EC:0 to EC:2/);
  }
});

test('folders on one device count once, unless there is no other', () => {
  const byLetter = (path: string) => path[1]!;
  assert.equal(countDrives(['/a1', '/a2', '/b1', '/c1'], byLetter), 3);
  assert.equal(countDrives(['/a1', '/a2', '/a2/'], byLetter), 2);
});
