/** `server`: MinIO's command line for one node. */

import { type Command, Option } from 'commander';
import { createConsoleLogger } from 'kontiki';
import { badArgument } from 'kontiki/cli';
import { list, pairs } from '../arguments.js';
import { expandDrives, policyOfStorageClass, repeatedDisks } from './drive-paths.js';
import { type AuditFlags, addLogFlags } from './log-flags.js';
import { TUNING_FLAGS } from './minio-arguments.js';
import { isBrowserOff, listVariable, loadEnvironmentFile } from './minio-environment.js';
import type { ListenerFlags } from './server-listeners.js';
import type { StartFlags } from './start-options.js';

type SharedFlag =
  | 'json'
  | 'logLevel'
  | 'accessLog'
  | keyof AuditFlags
  | 'disk'
  | 'redundancy'
  | 'declare'
  | 'port'
  | 'set'
  | 'trustedProxies'
  | 'allowAnonymousWrites';

type ServerFlags = Pick<StartFlags, SharedFlag | 'masterKeyFile' | 'masterKeyLost'> & ListenerFlags;

const USED_VARIABLES = [
  'MINIO_ADDRESS',
  'MINIO_BROWSER',
  'MINIO_BROWSER_REDIRECT_URL',
  'MINIO_CONFIG_ENV_FILE',
  'MINIO_CONSOLE_ADDRESS',
  'MINIO_STORAGE_CLASS_STANDARD',
  'MINIO_VOLUMES',
];

const IDLE_FLAGS = [...TUNING_FLAGS, 'log-compress'];
const NO_DEFAULT_KEY =
  "MinIO's default key minioadmin is refused, and a key was generated. To choose the key, set " +
  'MINIO_ROOT_USER and MINIO_ROOT_PASSWORD';

/** MinIO's flags for what this store does not have, with the next step. */
const REFUSED_FLAGS = {
  ftp: 'this store serves no FTP. Remove the flag, and use an S3 client',
  sftp: 'this store serves no SFTP. Remove the flag, and use an S3 client',
  config: "this store does not read MinIO's YAML. Give its addresses and drives as arguments",
};

function pathsOf(given: readonly string[]): string[] {
  const patterns = given.length > 0 ? given : (process.env['MINIO_VOLUMES']?.match(/\S+/g) ?? []);
  if (patterns.length === 0) throw badArgument('name a directory, as in `server /data`');
  if (patterns.some((pattern) => /^https?:/.test(pattern))) {
    throw badArgument('`server` runs one node on its own drives. For several nodes use `start`');
  }
  return expandDrives(patterns);
}

/** One directory holds the node. Several are its drives, and it then has no `--dir`. */
function storageOf(
  paths: readonly string[],
  flags: ServerFlags,
): Pick<StartFlags, 'dir' | 'disk' | 'redundancy'> {
  if (paths.length === 1) return { dir: paths[0] as string };
  const disk = [...paths, ...(flags.disk ?? [])];
  const storageClass = process.env['MINIO_STORAGE_CLASS_STANDARD'];
  const redundancy =
    flags.redundancy ?? (storageClass && policyOfStorageClass(storageClass, disk.length));
  return { disk, ...(redundancy && { redundancy }) };
}

async function serve(
  patterns: readonly string[],
  flags: ServerFlags,
  command: Command,
): Promise<void> {
  const paths = pathsOf(patterns);
  const storage = storageOf(paths, flags);
  const { directoryBuckets } = await import('./directory-buckets.js');
  const { watchDirectories } = await import('./directory-watch.js');
  const { authoritiesOf, certificateOf, listenersOf, publicUrlOf } = await import(
    './server-listeners.js'
  );
  const { machinePlatform } = await import('../../node/platform.js');
  const { runNode } = await import('./run-node.js');
  const logger = createConsoleLogger({ level: flags.logLevel, stream: process.stderr });
  const idle = command.options.filter(
    (one) => IDLE_FLAGS.includes(one.name()) && one.attributeName() in flags,
  );
  if (idle.length > 0)
    logger.log('warn', `these flags have no effect: ${idle.map(({ long }) => long).join(', ')}`);
  const consoleS3Url = publicUrlOf(process.env);
  const { address: _, consoleAllowedHosts: _hosts, ...shared } = flags;
  const start: StartFlags = {
    ...shared,
    ...storage,
    ...(await listenersOf(flags, process.env, machinePlatform())),
    ...certificateOf(flags, process.env, logger),
    authorities: await authoritiesOf(flags, process.env, logger),
    allowedOrigins: listVariable('MINIO_API_CORS_ALLOW_ORIGIN') ?? ['*'],
    ...(isBrowserOff() && { console: false }),
    ...(consoleS3Url && { consoleS3Url }),
    usedVariables: [...USED_VARIABLES, ...(consoleS3Url ? ['MINIO_SERVER_URL'] : [])],
    onReady(node, { accessKey, buckets = [] }) {
      if (accessKey === undefined && node.accessKey?.isNew) logger.log('warn', NO_DEFAULT_KEY);
      // Of several drives one may hang, and the node must then not wait for it.
      if (storage.dir !== undefined && !flags.disk)
        void watchDirectories(storage.dir, buckets, node, logger);
    },
    founding: { expiresUploads: true },
  };
  await runNode(start, undefined, directoryBuckets);
}

export function addServerCommand(program: Command, port: (text: string) => number): void {
  const command = program
    .command('server')
    .description("run one node with MinIO's command line; S3 listens on all interfaces")
    .argument('[directory...]', 'where the node keeps its data, or its drives, as in /data{1...4}')
    .addOption(
      new Option('--address <host:port>', 'the interface and port for S3')
        .env('MINIO_ADDRESS')
        .default(':9000'),
    )
    .addOption(
      new Option(
        '--console-address <host:port>',
        'the same for the console (default: loopback)',
      ).env('MINIO_CONSOLE_ADDRESS'),
    )
    .option('--console-allowed-hosts <names>', 'host names that browsers use for the console', list)
    .option(
      '-S, --certs-dir <directory>',
      'serve HTTPS if it has public.crt and private.key (default: ~/.minio/certs)',
    )
    .option('-C, --config-dir <directory>', 'stands for ~/.minio, whose folder certs is read')
    .option('--port <port>', "the first of the node's six cluster ports, on loopback", port)
    .option(
      '--disk <directory>',
      'a directory for blocks, one for each disk; repeatable',
      repeatedDisks,
    )
    .option('--redundancy <policy>', 'rs-K-M or mirror-N, if the store has no policy yet')
    .option('--declare <file>', 'create or update the keys, buckets and webhooks of this file')
    .option('--trusted-proxies <networks>', 'believe X-Forwarded-For and -Proto from these', list)
    .option('--allow-anonymous-writes', 'let policies and ACLs allow writes without credentials')
    .option('--master-key-file <file>', 'the keys for encryption at rest, the current one first')
    .option('--master-key-lost', 'start without the master key, and without what it protects')
    .option('--set <name=value>', 'a setting such as scm.containerBytes; repeatable', pairs)
    .option('--quiet', 'has no effect')
    .option('--anonymous', 'has no effect')
    .option('--json', 'print one line of JSON when the node is ready')
    .addOption(new Option('--compat').hideHelp())
    .addOption(new Option('--no-compat').hideHelp())
    .action(serve);
  addLogFlags(command);
  for (const name of IDLE_FLAGS) {
    command.addOption(
      new Option(`--${name}${TUNING_FLAGS.includes(name) ? ' <value>' : ''}`).hideHelp(),
    );
  }
  for (const [name, text] of Object.entries(REFUSED_FLAGS)) {
    const refuse = (): never => {
      throw badArgument(`--${name}: ${text}`);
    };
    command.addOption(new Option(`--${name} <value>`).argParser(refuse).hideHelp());
  }
  // The flags take their defaults from the variables, so the file is read before they are parsed.
  program.hook('preSubcommand', (_, chosen) => {
    if (chosen === command) loadEnvironmentFile();
  });
}
