/** `server`: MinIO's command line for one node. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Command, Option } from 'commander';
import { badArgument } from 'kontiki/cli';
import { list, repeated } from '../arguments.js';
import { expandDrives, policyOfStorageClass } from './drive-paths.js';
import { listVariable } from './minio-environment.js';
import type { StartFlags } from './start-options.js';

function listenerOf(flag: string, text: string): [host: string, port: number] {
  const [, host, port] = /^\[?([^\]]*?)\]?:(\d{1,5})$/.exec(text) ?? [];
  if (port !== undefined && Number(port) <= 65_535) return [host || '0.0.0.0', Number(port)];
  throw badArgument(`${flag}: write :PORT or HOST:PORT, and not ${text}`);
}

type SharedFlag =
  | 'json'
  | 'disk'
  | 'redundancy'
  | 'declare'
  | 'port'
  | 'trustedProxies'
  | 'allowAnonymousWrites';

interface ServerFlags extends Pick<StartFlags, SharedFlag | 'masterKeyFile' | 'masterKeyLost'> {
  readonly address: string;
  readonly consoleAddress?: string;
  readonly certsDir?: string;
}

/** One directory holds the node. Several are its drives, and it then has no `--dir`. */
function storageOf(
  patterns: readonly string[],
  flags: ServerFlags,
): Pick<StartFlags, 'dir' | 'disk' | 'redundancy'> {
  if (patterns.some((pattern) => /^https?:/.test(pattern))) {
    throw badArgument('`server` runs one node on its own drives. For several nodes use `start`');
  }
  const paths = expandDrives(patterns);
  const taken = paths.find((path) => existsSync(join(path, '.minio.sys')));
  if (taken !== undefined) {
    const next = 'Use an empty directory, and copy the objects with `mc mirror`';
    throw badArgument(`${taken} holds the data of MinIO, which this store cannot read. ${next}`);
  }
  if (paths.length === 1) return { dir: paths[0] as string };
  const disk = [...paths, ...(flags.disk ?? [])];
  const storageClass = process.env['MINIO_STORAGE_CLASS_STANDARD'];
  const redundancy =
    flags.redundancy ?? (storageClass && policyOfStorageClass(storageClass, disk.length));
  return { disk, ...(redundancy && { redundancy }) };
}

export function addServerCommand(program: Command, port: (text: string) => number): void {
  program
    .command('server')
    .description("run one node with MinIO's command line; S3 listens on all interfaces")
    .argument('<directory...>', 'where the node keeps its data, or its drives, as in /data{1...4}')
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
    .option('-S, --certs-dir <directory>', 'serve HTTPS with its public.crt and private.key')
    .option('--port <port>', "the first of the node's six cluster ports, on loopback", port)
    .option('--disk <directory>', 'a directory for blocks, one for each disk; repeatable', repeated)
    .option('--redundancy <policy>', 'rs-K-M or mirror-N, if the store has no policy yet')
    .option('--declare <file>', 'create or update the keys, buckets and webhooks of this file')
    .option('--trusted-proxies <networks>', 'believe X-Forwarded-For and -Proto from these', list)
    .option('--allow-anonymous-writes', 'let policies and ACLs allow writes without credentials')
    .option('--master-key-file <file>', 'the keys for encryption at rest, the current one first')
    .option('--master-key-lost', 'start without the master key, and without what it protects')
    .option('--quiet', 'has no effect')
    .option('--anonymous', 'has no effect')
    .option('--json', 'print one line of JSON when the node is ready')
    .action(async (patterns: string[], flags: ServerFlags) => {
      const storage = storageOf(patterns, flags);
      const { address, consoleAddress, certsDir, ...rest } = flags;
      const [s3Host, s3Port] = listenerOf('--address', address);
      const web = consoleAddress && listenerOf('--console-address', consoleAddress);
      const { runNode } = await import('./run-node.js');
      const allowedOrigins = listVariable('MINIO_API_CORS_ALLOW_ORIGIN') ?? ['*'];
      const listeners = {
        s3Host,
        s3Port,
        ...(web && { consoleHost: web[0], consolePort: web[1] }),
        ...(certsDir && {
          httpsCert: join(certsDir, 'public.crt'),
          httpsKey: join(certsDir, 'private.key'),
        }),
        usedVariables: ['MINIO_ADDRESS', 'MINIO_CONSOLE_ADDRESS', 'MINIO_STORAGE_CLASS_STANDARD'],
      };
      await runNode(
        { ...rest, ...listeners, ...storage, allowedOrigins, logLevel: 'warn' },
        undefined,
      );
    });
}
