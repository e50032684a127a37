import { createConsoleLogger, type Logger } from 'kontiki';
import {
  onStopSignal,
  renewCertificates,
  tuneServerProcess,
  watchCertificates,
  watchNpx,
} from 'kontiki/cli';
import { resolve } from 'kontiki/internal';
import { formatAddress } from '../../model/address.js';
import type { NodeOptions } from '../../node/config/options.js';
import { machinePlatform } from '../../node/platform.js';
import { untilMounted } from '../../node/startup/mounts.js';
import { type StoreNode, startNodeOn } from '../../node/store-node.js';
import type { JsonOutputs } from '../json-outputs.js';
import { settleOnMinioVolume } from '../minio/minio-volume.js';
import { printJson, printLine, printTable } from '../output.js';
import { openAccessLog } from './access-log.js';
import { checkDefaultDirectory } from './default-directory.js';
import { watchMainThread } from './hang-watch.js';
import { leaveRoot, prepareToLeaveRoot } from './leave-root.js';
import { reviewStoredProviders } from './minio-providers.js';
import { foldersOf, type NodeFolder } from './own-entries.js';
import { withRestarts } from './restarts.js';
import { declarationsOf, httpsOf, nodeOptionsOf, type StartFlags } from './start-options.js';

/** Runs a node until a signal stops it, or it fails. */
export async function runNode(
  flags: StartFlags,
  defaultDirectory: string | undefined,
  bucketsIn?: (folders: readonly NodeFolder[], logger: Logger) => string[],
): Promise<void> {
  const logger = createConsoleLogger({ level: flags.logLevel, stream: process.stderr });
  const declarations = await declarationsOf(flags, logger);
  const given = { ...nodeOptionsOf(flags, defaultDirectory, logger), declarations };
  const controller = new AbortController();
  const { signal } = controller;
  onStopSignal(() => controller.abort());
  watchNpx(() => {
    logger.log('warn', 'stopping, because the npx that started this node has ended');
    controller.abort();
  });
  // A parent that started this process with an IPC channel takes it along when it dies.
  process.on('disconnect', () => controller.abort());
  // The audit log needs no signal after a rotation, and the usual one must not end the node.
  if (flags.auditLog !== undefined) process.on('SIGHUP', () => undefined);
  let accessLog: ReturnType<typeof openAccessLog> | undefined;
  try {
    const folders = foldersOf(given.directory, given.disks);
    await prepareToLeaveRoot(folders, logger);
    if (flags.dir === undefined && given.directory === defaultDirectory)
      await checkDefaultDirectory({ ...given, signal });
    await untilMounted({ ...given, signal });
    const buckets = bucketsIn?.(folders, logger) ?? given.buckets;
    // An import reads MinIO's files as the user that the process was started as.
    const options = await settleOnMinioVolume({ ...given, buckets }, signal, flags.founding);
    leaveRoot(foldersOf(options.directory, options.disks), logger);
    if (flags.accessLog !== undefined) accessLog = openAccessLog(flags.accessLog, logger);
    const s3 = { ...options.s3, accessLog: accessLog?.write };
    await serve({ ...options, s3, signal, logger }, flags);
  } catch (error) {
    if (!signal.aborted || error !== signal.reason) throw error;
  } finally {
    await accessLog?.close();
  }
}

type Renewal = Parameters<StoreNode['updateTls']>[0];

async function serve(
  options: Parameters<typeof withRestarts>[0],
  flags: StartFlags,
): Promise<void> {
  const { logger, signal } = options;
  let running: StoreNode | undefined;
  let renewed: Renewal = {};
  const renew = (renewal: Renewal): void => {
    running?.updateTls(renewal);
    renewed = { ...renewed, ...renewal };
  };
  await withRestarts(options, async (state) => {
    const tls = renewed.cluster ?? options.tls;
    const platform = machinePlatform({ authorities: flags.authorities, logger });
    const node = await startNodeOn(
      platform,
      { ...options, tls },
      {
        ...state,
        founding: flags.founding,
        prepareStore: (om) =>
          reviewStoredProviders(om, options.declarations?.providers ?? [], logger),
      },
    );
    running = node;
    // `stopped` has the failure of the node, and the log has those of closing it.
    const close = (): void => void node.close().catch(() => undefined);
    signal.addEventListener('abort', close);
    try {
      node.updateTls(renewed);
      flags.onReady?.(node, options);
      if (state.formerId !== undefined) {
        logger.log('warn', `the node serves again at ${node.s3Endpoint ?? node.address}`);
      } else {
        watchFiles(renew, flags, logger);
        tuneServerProcess();
        if (options.disks?.length) watchMainThread(logger);
        if (flags.json) printJson<'start, server'>(readyLine(node, options));
        else if (!feedsAuditLog(options)) printWelcome(node, options);
        else logger.log('info', `the node serves at ${node.s3Endpoint ?? node.address}`);
      }
      state.formerId = node.id;
      state.wasReady = true;
      const failure = await node.stopped;
      if (failure !== undefined) throw failure;
      await node.close();
    } finally {
      running = undefined;
      signal.removeEventListener('abort', close);
      close();
    }
  });
}

function watchFiles(renew: (renewal: Renewal) => void, flags: StartFlags, logger: Logger): void {
  renewCertificates({ updateTls: (slots) => renew({ cluster: slots.default }) }, flags, logger);
  const paths = [flags.httpsCert, flags.httpsKey].filter((path) => path !== undefined);
  watchCertificates(paths, () => renew({ https: httpsOf(flags) }), logger);
}

/** Whether standard output leads to a program that collects audit records. */
const feedsAuditLog = ({ audit }: NodeOptions): boolean =>
  audit?.file === '-' && !process.stdout.isTTY;

/** Output may end up in a log: a secret is printed when it is new, later only to a terminal. */
function secretToShow({ accessKey }: StoreNode, options: NodeOptions): string | undefined {
  if (options.accessKey !== undefined || feedsAuditLog(options)) return undefined;
  return accessKey?.isNew || process.stdout.isTTY ? accessKey?.secret : undefined;
}

function readyLine(node: StoreNode, options: NodeOptions): JsonOutputs['start, server'] {
  const { id, address, clusterId, roles, s3Endpoint, ozone, monitoringUrl, consoleUrl } = node;
  const credentials = { accessKeyId: node.accessKey?.id, secretKey: secretToShow(node, options) };
  return {
    id,
    address,
    clusterId,
    roles,
    s3Endpoint,
    ozone,
    monitoringUrl,
    consoleUrl,
    ...credentials,
  };
}

function printWelcome(node: StoreNode, options: NodeOptions): void {
  const { s3Endpoint, accessKey, address, ozone } = node;
  const secret = secretToShow(node, options);
  const hint =
    options.accessKey === undefined
      ? `run: kontiki-objectstore key show ${accessKey?.id} --node ${address}`
      : `that of ${secretVariable()}`;
  const rows = [
    ['  S3 endpoint', s3Endpoint],
    ['  Console', node.consoleUrl],
    ['  Access key', accessKey?.id],
    ['  Secret key', accessKey && (secret ?? hint)],
    ['  Ozone OM', ozone && formatAddress({ ...ozone, port: ozone.rpcPort })],
    ['  Ozone gRPC', ozone && formatAddress({ ...ozone, port: ozone.grpcPort })],
    ['  Node', `${address} (${node.roles.join(', ')})`],
    ['  Metrics', node.monitoringUrl && `${node.monitoringUrl}/metrics`],
    [
      '  Data',
      [options.directory ?? [], options.disks ?? []]
        .flat()
        .map((path) => resolve(path))
        .join(', '),
    ],
  ];
  printLine('The object store is ready.');
  printLine();
  printTable(rows.flatMap(([name = '', value]) => (value === undefined ? [] : [[name, value]])));
  if (s3Endpoint === undefined || accessKey === undefined) return;
  const words = ['kontiki-objectstore', 'key', 'show', accessKey.id, '--node', address];
  const show = words.map(shellWord).join(' ');
  // The terminal that the line is pasted into may lack the variable, and must not get an empty key.
  const preset = `"\${${secretVariable()}:?set it to the secret of this key}"`;
  const secretWord = secret === undefined ? preset : shellWord(secret);
  const variables =
    secret === undefined && options.accessKey === undefined
      ? `$(${show})`
      : `AWS_ACCESS_KEY_ID=${shellWord(accessKey.id)} AWS_SECRET_ACCESS_KEY=${secretWord}`;
  const command = options.buckets?.length ? 's3 ls' : 's3 mb s3://my-bucket';
  printLine();
  printLine('Try it:');
  printLine(`  export ${variables} AWS_DEFAULT_REGION=us-east-1`);
  printLine(`  aws --endpoint-url ${shellWord(s3Endpoint)} ${command}`);
}

function secretVariable(): string {
  const names = ['KONTIKI_SECRET_KEY', 'MINIO_ROOT_PASSWORD', 'MINIO_SECRET_KEY'];
  return names.find((name) => process.env[name]) ?? 'MINIO_ROOT_PASSWORD';
}

export function shellWord(text: string): string {
  return /^[\w./:=+-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
