/** What a Compose file for MinIO sets, so that it works with this store. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { badArgument } from 'kontiki/cli';
import type { Credentials } from '../client/access-keys.js';
import type { Declarations } from '../client/declarations.js';
import type { StartFlags } from './start-options.js';
import { readTextFile } from './text-files.js';

const WEBHOOK =
  /^MINIO_NOTIFY_WEBHOOK_(ENABLE|ENDPOINT|AUTH_TOKEN|QUEUE_DIR|QUEUE_LIMIT)(?:_(.+))?$/;
const SECRET = /^MINIO_(ROOT_USER|ROOT_PASSWORD|ACCESS_KEY|(KMS_)?SECRET_KEY)(_FILE)?$/;
const OTHER = /^MINIO_(DOMAIN|API_CORS_ALLOW_ORIGIN|DEFAULT_BUCKETS)$/;

/** The value of a variable, or the content of the file that `NAME_FILE` names. */
export function variable(name: string): string | undefined {
  const { [name]: value, [`${name}_FILE`]: file } = process.env;
  return value || (file ? readTextFile(`${name}_FILE`, file).trim() : undefined);
}

export const listVariable = (name: string): string[] | undefined =>
  process.env[name]?.match(/[^\s,]+/g) ?? undefined;

export function minioRoot(): Credentials | undefined {
  for (const names of [
    ['ROOT_USER', 'ROOT_PASSWORD'],
    ['ACCESS_KEY', 'SECRET_KEY'],
  ]) {
    const [id, secret] = names.map((name) => variable(`MINIO_${name}`));
    if (id && secret) return { id, secret };
    if (id || secret) throw badArgument(`set both MINIO_${names.join(' and MINIO_')}, or neither`);
  }
  return undefined;
}

/** The webhooks and buckets of the variables. */
export function minioDeclarations(): Declarations {
  const webhooks = Object.entries(process.env).flatMap(([key, value = '']) => {
    const [, field, name] = WEBHOOK.exec(key) ?? [];
    if (field !== 'ENABLE' || !/^(on|true|yes|1)$/i.test(value)) return [];
    const named = (part: string): string => `MINIO_NOTIFY_WEBHOOK_${part}${name ? `_${name}` : ''}`;
    const [url, token] = [variable(named('ENDPOINT')), variable(named('AUTH_TOKEN'))];
    if (url === undefined) throw badArgument(`${key} needs ${named('ENDPOINT')}`);
    return [{ name: name ?? '_', url, token }];
  });
  const buckets = (listVariable('MINIO_DEFAULT_BUCKETS') ?? []).map((text) => {
    const [name = '', policy = 'none'] = text.split(':');
    return policy === 'none' ? { name } : { name, policy };
  });
  return { webhooks, buckets };
}

/** The names of the variables that are set and have no effect. */
export function ignoredVariables(): string[] {
  return Object.keys(process.env).filter(
    (name) => name.startsWith('MINIO_') && ![SECRET, OTHER, WEBHOOK].some((one) => one.test(name)),
  );
}

function listenerOf(flag: string, text: string): [host: string, port: number] {
  const [, host, port] = /^\[?([^\]]*?)\]?:(\d{1,5})$/.exec(text) ?? [];
  if (port !== undefined && Number(port) <= 65_535) return [host || '0.0.0.0', Number(port)];
  throw badArgument(`${flag}: write :PORT or HOST:PORT, and not ${text}`);
}

interface ServerFlags extends Pick<StartFlags, 'json' | 'declare' | 'port'> {
  readonly address: string;
  readonly consoleAddress?: string;
}

export function addServerCommand(program: Command, port: (text: string) => number): void {
  program
    .command('server')
    .description("run one node with MinIO's command line; S3 listens on all interfaces")
    .argument('<directory...>', 'where the node keeps its data')
    .option('--address <host:port>', 'the interface and port for S3', ':9000')
    .option('--console-address <host:port>', 'the same for the web console (default: loopback)')
    .option('--port <port>', "the first of the node's six cluster ports, on loopback", port)
    .option('--declare <file>', 'create or update the keys, buckets and webhooks of this file')
    .option('--quiet', 'has no effect')
    .option('--json', 'print one line of JSON when the node is ready')
    .action(async ([dir = '', another]: string[], flags: ServerFlags) => {
      if (another !== undefined || /\{\d+\.\.\.\d+\}|^https?:/.test(dir)) {
        throw badArgument('`server` takes one directory. For several disks or nodes, use `start`');
      }
      if (existsSync(join(dir, '.minio.sys'))) {
        const next = 'Use an empty directory, and copy the objects with `mc mirror`';
        throw badArgument(`${dir} holds the data of MinIO, which this store cannot read. ${next}`);
      }
      const { address, consoleAddress, ...rest } = flags;
      const [s3Host, s3Port] = listenerOf('--address', address);
      const web = consoleAddress && listenerOf('--console-address', consoleAddress);
      const { runNode } = await import('./run-node.js');
      const allowedOrigins = listVariable('MINIO_API_CORS_ALLOW_ORIGIN') ?? ['*'];
      const listeners = {
        s3Host,
        s3Port,
        ...(web && { consoleHost: web[0], consolePort: web[1] }),
      };
      await runNode({ ...rest, ...listeners, dir, allowedOrigins, logLevel: 'warn' }, dir);
    });
}
