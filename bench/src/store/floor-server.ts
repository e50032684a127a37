/**
 * The floor: what a durable S3 server costs on Node if it has no metadata, policies or replication.
 * It checks signatures and checksums, appends bodies to one file with group commit, and verifies
 * what it reads. It serves only whole PUTs and GETs, and forgets its objects when it ends.
 *
 * Arguments: the directory, the port, the secret key, the number of processes, and for HTTPS the
 * files of a certificate and of its key.
 */
import assert from 'node:assert/strict';
import cluster from 'node:cluster';
import { createHash, createHmac } from 'node:crypto';
import { once } from 'node:events';
import {
  fdatasync,
  fstatSync,
  openSync,
  read,
  readFileSync,
  readSync,
  writeSync,
  writev,
} from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { crc32 } from '@node-rs/crc32';

const SLICE_BYTES = 1 << 20;

interface Stored {
  readonly path: string;
  /** The id of the process whose file has the bytes. */
  readonly owner: number;
  readonly offset: number;
  readonly etag: string;
  readonly slices: readonly (readonly [length: number, crc: number])[];
}

const [directory = '', port, secret, processes, certificate, privateKey = ''] =
  process.argv.slice(2);
const [readAt, writeAt, sync] = [promisify(read), promisify(writev), promisify(fdatasync)];

const files = new Map([[process.pid, openSync(join(directory, `${process.pid}.pack`), 'w+')]]);
let packBytes = 0;
/** The processes tell each other of their objects through this file. */
const indexFile = openSync(join(directory, 'index'), 'a+');
let knownIndexBytes = 0;
const index = new Map<string, Stored>();
const signingKeys = new Map<string, Buffer>();
const freeBuffers: Buffer[] = [];
let lastSync: Promise<void> = Promise.resolve();
let nextSync: Promise<void> | undefined;

function fileOf(owner: number): number {
  const file = files.get(owner) ?? openSync(join(directory, `${owner}.pack`), 'r');
  files.set(owner, file);
  return file;
}

function groupCommit(): Promise<void> {
  nextSync ??= lastSync.then(() => {
    nextSync = undefined;
    lastSync = sync(fileOf(process.pid));
    return lastSync;
  });
  return nextSync;
}

function find(path: string): Stored {
  if (!index.has(path)) {
    const bytes = Buffer.allocUnsafe(fstatSync(indexFile).size - knownIndexBytes);
    readSync(indexFile, bytes, 0, bytes.length, knownIndexBytes);
    const end = bytes.lastIndexOf('\n') + 1;
    knownIndexBytes += end;
    for (const line of bytes.toString('utf8', 0, end).split('\n').slice(0, -1)) {
      const stored = JSON.parse(line) as Stored;
      index.set(stored.path, stored);
    }
  }
  return index.get(path) ?? assert.fail(`there is no object ${path}`);
}

function checkSignature({ method, headers }: IncomingMessage, path: string, query: string): void {
  const [, scope = '', names = '', signature] =
    /=[^/]+\/([^,]+), ?SignedHeaders=([^,]+), ?Signature=(\w+)/.exec(`${headers.authorization}`) ??
    [];
  const hmac = (key: Buffer, text: string) => createHmac('sha256', key).update(text).digest();
  const key = signingKeys.get(scope) ?? scope.split('/').reduce(hmac, Buffer.from(`AWS4${secret}`));
  signingKeys.set(scope, key);
  const lines = names.split(';').map((name) => `${name}:${headers[name]}\n`);
  const payload = headers['x-amz-content-sha256'];
  const canonical = [method, path, query, lines.join(''), names, payload].join('\n');
  const hash = createHash('sha256').update(canonical).digest('hex');
  const text = `AWS4-HMAC-SHA256\n${headers['x-amz-date']}\n${scope}\n${hash}`;
  assert.equal(hmac(key, text).toString('hex'), signature, 'the signature is wrong');
}

async function put(request: IncomingMessage, response: ServerResponse, path: string) {
  const claimedHash = request.headers['x-amz-content-sha256'];
  const sha256 = claimedHash === 'UNSIGNED-PAYLOAD' ? undefined : createHash('sha256');
  const md5 = createHash('md5');
  const offset = packBytes;
  packBytes += Number(request.headers['content-length'] ?? 0);
  const slices: [number, number][] = [];
  const writes: Promise<unknown>[] = [];
  let [position, length, crc] = [offset, 0, 0];
  const chunks: Buffer[] = [];
  const endSlice = (): void => {
    writes.push(writeAt(fileOf(process.pid), chunks.splice(0), position));
    slices.push([length, crc]);
    [position, length, crc] = [position + length, 0, 0];
  };
  request.on('data', (chunk: Buffer) => {
    if (length + chunk.length > SLICE_BYTES) endSlice();
    sha256?.update(chunk);
    md5.update(chunk);
    crc = crc32(chunk, crc);
    length += chunk.length;
    chunks.push(chunk);
  });
  await once(request, 'end');
  if (length > 0) endSlice();
  if (sha256 !== undefined) assert.equal(sha256.digest('hex'), claimedHash);
  await Promise.all(writes);
  await groupCommit();
  const stored = { path, owner: process.pid, offset, slices, etag: `"${md5.digest('hex')}"` };
  index.set(path, stored);
  if (cluster.isWorker) writeSync(indexFile, `${JSON.stringify(stored)}\n`);
  response.writeHead(200, { etag: stored.etag, 'content-length': 0 }).end();
}

async function get(response: ServerResponse, path: string) {
  const { owner, offset, etag, slices } = find(path);
  const size = slices.reduce((sum, [length]) => sum + length, 0);
  response.writeHead(200, { etag, 'content-length': size });
  let position = offset;
  let sent: Promise<unknown> | undefined;
  for (const [length, crc] of slices) {
    const buffer = freeBuffers.pop() ?? Buffer.allocUnsafeSlow(SLICE_BYTES);
    const bytes = buffer.subarray(0, length);
    await readAt(fileOf(owner), bytes, 0, length, position);
    assert.equal(crc32(bytes), crc);
    position += length;
    await sent;
    sent = new Promise((resolve) => response.write(bytes, () => resolve(freeBuffers.push(buffer))));
  }
  response.end();
}

/** A failure ends the process, and with it the benchmark. */
function serve(request: IncomingMessage, response: ServerResponse): void {
  const [path = '', query = ''] = `${request.url}`.split('?');
  checkSignature(request, path, query);
  void (request.method === 'PUT' ? put(request, response, path) : get(response, path));
}

if (cluster.isPrimary && Number(processes) > 1) {
  for (let n = 0; n < Number(processes); n++) cluster.fork().on('exit', () => process.exit(1));
} else {
  const tls = certificate && { cert: readFileSync(certificate), key: readFileSync(privateKey) };
  const server = tls ? createHttpsServer(tls, serve) : createServer(serve);
  // The other systems of a table have their turns in between.
  server.keepAliveTimeout = 0;
  server.listen(Number(port), '127.0.0.1');
}
