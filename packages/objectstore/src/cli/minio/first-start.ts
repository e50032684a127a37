/** The import at a node's first start. It runs on a node of its own, which no client can reach. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { badArgument, tuneServerProcess } from 'kontiki/cli';
import { readConfiguration } from '../../minio/configuration.js';
import { chooseBuckets, openStoppedMinio } from '../../minio/inventory.js';
import { digestOf } from '../../minio/state-digest.js';
import { formatAddress } from '../../model/address.js';
import { messageOf, notYetUsable } from '../../model/errors.js';
import type { NodeOptions } from '../../node/config/options.js';
import { DEFAULT_HOST, DEFAULT_S3_PORT } from '../../node/front-ends/front-ends.js';
import { machinePlatform } from '../../node/platform.js';
import type { Founding } from '../../node/startup/bootstrap.js';
import { lookAtFolder } from '../../node/startup/folder-looks.js';
import { startNodeOn } from '../../node/store-node.js';
import { listVariable } from '../node/minio-environment.js';
import { printWarning } from '../output.js';
import { checkAccessAtStart } from './access-checks.js';
import { minioTimesOf, writeFinished } from './finished-file.js';
import { ImportRun } from './import-run.js';
import { readingOptions } from './reading-options.js';

const GO_ON =
  'See the lines that begin with "left out". To serve all the rest, set ' +
  'KONTIKI_IMPORT_MINIO=partial';
const BUSY =
  '<?xml version="1.0" encoding="UTF-8"?><Error><Code>ServiceUnavailable</Code><Message>' +
  "The store is importing MinIO's data. Try again later.</Message></Error>";

/** Says that the process lives, so that no supervisor ends it, and that it serves nothing yet. */
export const answerWhileImporting: RequestListener = (request, response) => {
  const isAlive = /^\/minio\/health\/live\/?(\?|$)/.test(request.url ?? '');
  response.setHeader('x-kontiki-status', 'importing').setHeader('connection', 'close');
  if (isAlive) response.end();
  else
    response.writeHead(503, { 'content-type': 'application/xml', 'retry-after': '10' }).end(BUSY);
};

export async function holdS3Port({ s3 = {} }: NodeOptions): Promise<AsyncDisposable> {
  const { host = DEFAULT_HOST, port = DEFAULT_S3_PORT, tls } = s3;
  const server = tls
    ? createSecureServer(tls, answerWhileImporting)
    : createServer(answerWhileImporting);
  await once(server.listen(port, host), 'listening').catch((cause) => {
    const what = `cannot serve S3 on ${formatAddress({ host, port })}: ${messageOf(cause)}`;
    throw notYetUsable(`${what}. Stop what uses that port, such as MinIO`, cause);
  });
  return {
    async [Symbol.asyncDispose]() {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}

const chosenBuckets = (): string[] | undefined => listVariable('KONTIKI_IMPORT_MINIO_BUCKETS');

const foldersOf = ({ directory, disks }: NodeOptions): string[] =>
  [directory ?? [], disks ?? []].flat();

/**
 * Runs before anything is written. A node's first start fixes its layout, its redundancy and its
 * first key, so the corrected command would otherwise find a store that does not fit it.
 */
export async function checkFirstStart(
  drives: readonly string[],
  options: NodeOptions,
  signal: AbortSignal,
): Promise<void> {
  // The survey reads all this again, and prints the remarks then.
  const reading = readingOptions(() => undefined, signal);
  const source = await openStoppedMinio(drives, reading.report);
  const { length } = foldersOf(options);
  if (length < source.driveCount) {
    const what = `MinIO had ${source.driveCount} drives, and the command names ${length}`;
    const next = 'Name all of them, with an empty folder in the place of one that is lost';
    throw badArgument(`${what}, so the store would have less redundancy. ${next}`);
  }
  const configuration = await readConfiguration(source, reading);
  chooseBuckets(configuration.buckets, chosenBuckets());
  checkAccessAtStart(configuration, options, reading.variables);
}

export async function importAtStart(
  drives: readonly string[],
  options: NodeOptions,
  { isPartial, founding }: { readonly isPartial: boolean; readonly founding: Founding | undefined },
  signal: AbortSignal,
): Promise<void> {
  const minioTimesMs = minioTimesOf(await Promise.all(drives.map(lookAtFolder)));
  await using _port = await holdS3Port(options);
  using run = new ImportRun('log');
  const checkpoint = (): void => (isPartial ? undefined : run.checkWhole(GO_ON));
  const hidden: NodeOptions = {
    ...options,
    s3: { port: 0 },
    console: undefined,
    ozone: undefined,
    audit: undefined,
    // Buckets that the start declares would take the names of MinIO's.
    buckets: undefined,
    declarations: { webhooks: options.declarations?.webhooks ?? [] },
    signal,
  };
  // The node starts first, since its monitoring port must answer during a long survey too.
  await using node = await startNodeOn(machinePlatform(), hidden, { founding });
  tuneServerProcess();
  if (options.accessKey === undefined && node.accessKey?.isNew) {
    const { id, secret } = node.accessKey;
    printWarning(`The administrator's new access key is ${id}, and its secret key is ${secret}`);
  }
  const failed = new AbortController();
  void node.stopped.then((failure) => failed.abort(failure));
  const either = AbortSignal.any([signal, failed.signal]);
  const inventory = await run.survey(drives, either, { only: chosenBuckets() });
  const how = { signal: either, isFirstStart: true };
  await run.bring(node.client.admin.cluster, inventory, how, checkpoint);
  const finished = {
    source: inventory.source.id,
    finished: new Date().toISOString(),
    state: digestOf(inventory),
    minioTimesMs,
    refusesRoot: inventory.refusedRoot !== undefined,
  };
  for (const folder of foldersOf(options)) {
    // A file on a drive that the node has not formatted would keep it from doing so.
    if ((await lookAtFolder(folder)).isNodes) await writeFinished(folder, finished);
  }
}
