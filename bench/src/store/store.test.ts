import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Content } from './content.js';
import { runLoop } from './loop.js';
import { extreme, figure, quotient, verdict } from './markdown.js';
import { parseStoreOptions } from './options.js';
import { ReplyParser } from './reply-parser.js';
import { balanceCells } from './s3-balance.js';
import { cpuCells } from './s3-cpu.js';
import { s3RowsOf } from './s3-rows.js';
import { dfsioFigures } from './transfer-report.js';
import { nameOf, planRuns } from './transfer-runs.js';

test('refuses options that are out of range', () => {
  assert.throws(() => parseStoreOptions(['upload', 'down']), /not down/);
  assert.throws(() => parseStoreOptions(['upload', '--size', '0GB']), /such as 40GB/);
  assert.throws(() => parseStoreOptions(['dfsio', '--datanodes', '2']), /from 3 to 12/);
});

test('uploads a huge file once, and reads it back', () => {
  const options = parseStoreOptions('upload --size 40GB --replicas 1 --only kontiki'.split(' '));
  assert.deepEqual([options.uploadBytes, options.datanodes], [40e9, 1]);
  const runs = planRuns(options).map((run) => [nameOf(run), run.reads]);
  assert.deepEqual(runs, [['Kontiki, data streams', true]]);
});

test('by default starts three clusters, and others on request', () => {
  const clusters = (...flags: string[]) => {
    const runs = planRuns(parseStoreOptions(['upload', 'dfsio', 'keys', ...flags]));
    return new Set(runs.map((run) => nameOf({ ...run, path: 'raft' }))).size;
  };
  assert.equal(clusters(), 3);
  assert.equal(clusters('--compose', 'off,on'), 4);
  assert.equal(clusters('--connections', '1,2'), 4);
  assert.equal(clusters('--all-rows'), 6);
});

test('selects S3 rows by name, and tables by their nodes', () => {
  const names = (rows: string) =>
    s3RowsOf(parseStoreOptions(['s3', '--rows', rows])).map(({ name }) => name);
  assert.deepEqual(names('get-4,sse-1024,latency'), ['latency', 'sse-1024', 'get-4']);
  assert.deepEqual(names('put'), ['put-4', 'put-64', 'put-300', 'put-1024', 'put-4096']);
  assert.deepEqual(names('stream'), ['stream-put', 'stream-get']);
  assert.ok(s3RowsOf(parseStoreOptions(['s3'])).every(({ name }) => !name.startsWith('stream')));
  assert.throws(() => names('put-5'), /not put-5/);
  assert.deepEqual(parseStoreOptions(['s3', '--nodes', '3']).tables, ['follower']);
});

test("derives the ratio, the main thread's share and the ceiling from CPU time", () => {
  const first = { cpuSeconds: 4, mainThreadSeconds: 1, helperSeconds: 0.2 };
  const second = { cpuSeconds: 4, mainThreadSeconds: 2, helperSeconds: 0 };
  const other = { servers: [first, second], bytes: 1e9, requests: 9 };
  const target = { ratio: 0.7, mainPercent: 15 };
  assert.equal(
    cpuCells({ servers: [first], bytes: 2e9, requests: 9 }, other, target).join('; '),
    '2.00 s/GB; 8.00 s/GB; 0.25; 0.7; 25.0 %; 15 %, missed; 5.00 %; 2,000 MB/s',
  );
  assert.equal(
    cpuCells({ servers: [first, second], bytes: 0, requests: 1000 }).join('; '),
    '8.00 ms; –; –; ; 25.0 %; ; 2.50 %; 500 requests/s',
  );
});

test('counts a thread that has served nothing in the mean load', () => {
  assert.deepEqual(balanceCells([...'abaa'], 4), [
    '75.0, 25.0, 0.00, 0.00',
    '3.00',
    'at most 2',
    'no',
  ]);
});

test('prints a dash for a figure that cannot be computed', () => {
  for (const value of [quotient(1, 0), quotient(0, 0), extreme('max', [undefined])]) {
    assert.deepEqual([figure(value), verdict(value, 'at least', 3)[1]], ['–', '–']);
  }
  assert.deepEqual([figure(1234.5), figure(1.234, 's')], ['1,235', '1.23 s']);
});

test("computes TestDFSIO's figures", () => {
  assert.deepEqual(dfsioFigures({ seconds: 4, taskSeconds: [1, 4] }, 20e6), [8, 12.5, 7.5]);
});

test('notices misplaced and missing bytes', () => {
  const content = new Content();
  const verifier = content.verifier(1, 0, 200);
  verifier.take(content.slice(1, 0, 100));
  assert.throws(() => verifier.take(content.slice(1, 100 + 2 ** 24, 100)), /wrong bytes/);
  assert.throws(() => verifier.finish(), /ended at 100/);
});

test('a loop stops at the first failure', async () => {
  const started: number[] = [];
  const loop = runLoop({ inFlight: 1, count: 9 }, async (index) => {
    if (started.push(index) === 2) throw new Error('refused');
  });
  await assert.rejects(loop, /refused/);
  assert.deepEqual(started, [0, 1]);
});

test('parses a reply in pieces of any size', () => {
  const replies = [
    'HTTP/1.1 206 OK\r\nContent-Length: 7\r\n\r\na\r\n\r\nbc',
    'HTTP/1.1 206 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\na\r\n\r\n\r\n2\r\nbc\r\n0\r\n\r\n',
  ];
  for (const reply of replies.map((text) => Buffer.from(text))) {
    for (let size = 1; size <= reply.length; size++) {
      const body: Buffer[] = [];
      const parser = new ReplyParser((chunk) => body.push(chunk));
      for (let at = 0; at < reply.length; at += size) {
        assert.equal(parser.take(reply.subarray(at, at + size)), at + size >= reply.length);
      }
      assert.deepEqual([parser.status, Buffer.concat(body).toString()], [206, 'a\r\n\r\nbc']);
    }
  }
});
