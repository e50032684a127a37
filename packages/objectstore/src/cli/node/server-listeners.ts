/** Where `server` listens and with which certificate, by MinIO's flags and defaults. */
import { statSync } from 'node:fs';
import type { Logger } from 'kontiki';
import { badArgument } from 'kontiki/cli';
import { join } from 'kontiki/internal';
import { codeOf } from '../../common/files.js';
import { messageOf } from '../../model/errors.js';
import { certificatesIn } from '../../node/outgoing/authorities.js';
import type { Platform } from '../../node/platform.js';
import type { StartFlags } from './start-options.js';

export interface ListenerFlags {
  readonly address: string;
  readonly consoleAddress?: string | undefined;
  readonly consoleAllowedHosts?: readonly string[] | undefined;
  readonly certsDir?: string | undefined;
  readonly configDir?: string | undefined;
}

type Listeners = Pick<
  StartFlags,
  's3Host' | 's3Port' | 'consoleHost' | 'consolePort' | 'consoleAllowedHosts'
>;

function parseListener(flag: string, text: string): [host: string, port: number] {
  const [, host = '', port] = /^\[?([^\]]*?)\]?:(\d{1,5})$/.exec(text) ?? [];
  if (port !== undefined && Number(port) <= 65_535) return [host, Number(port)];
  throw badArgument(`${flag}: write :PORT or HOST:PORT, and not ${text}`);
}

function hostsOfRedirect(url: string | undefined): string[] {
  if (!url) return [];
  if (/^https?:\/\//i.test(url) && URL.canParse(url)) return [new URL(url).hostname];
  throw badArgument('MINIO_BROWSER_REDIRECT_URL is no URL: write it as https://HOST or with :PORT');
}

/** The origin under which browsers reach S3. Undefined if the variable has none. */
export function publicUrlOf({ MINIO_SERVER_URL: url = '' }: NodeJS.ProcessEnv): string | undefined {
  return /^https?:\/\/[^/]+\/?$/i.test(url) && URL.canParse(url) ? new URL(url).origin : undefined;
}

export async function listenersOf(
  flags: ListenerFlags,
  env: NodeJS.ProcessEnv,
  { tryPort }: Pick<Platform, 'tryPort'>,
): Promise<Listeners> {
  const [s3Host, s3Port] = parseListener('--address', flags.address);
  const web = flags.consoleAddress && parseListener('--console-address', flags.consoleAddress);
  const redirect = hostsOfRedirect(env['MINIO_BROWSER_REDIRECT_URL']);
  // `::` serves both families, but a machine without IPv6 refuses it.
  const isEverywhere = s3Host === '' || web?.[0] === '';
  const [probe] = await Promise.allSettled([isEverywhere && tryPort?.('::', 0)]);
  const everywhere = probe.status === 'fulfilled' ? '::' : '0.0.0.0';
  return {
    s3Host: s3Host || everywhere,
    s3Port,
    ...(web && { consoleHost: web[0] || everywhere, consolePort: web[1] }),
    consoleAllowedHosts: [...(flags.consoleAllowedHosts ?? []), ...redirect],
  };
}

function presenceOf(path: string): 'present' | 'absent' | 'unknown' {
  try {
    statSync(path);
    return 'present';
  } catch (error) {
    const code = codeOf(error);
    return code === 'ENOENT' || code === 'ENOTDIR' ? 'absent' : 'unknown';
  }
}

type CertsFlags = Pick<ListenerFlags, 'certsDir' | 'configDir'>;

function certsFolderOf(flags: CertsFlags, env: NodeJS.ProcessEnv): string | undefined {
  const home = env['HOME'] || env['USERPROFILE'];
  const config = flags.configDir ?? (home && join(home, '.minio'));
  return flags.certsDir ?? (config && join(config, 'certs'));
}

/** What MinIO trusts besides the machine's authorities: `CAs`, and its own certificate. */
export async function authoritiesOf(
  flags: CertsFlags,
  env: NodeJS.ProcessEnv,
  logger: Logger,
): Promise<string[]> {
  const folder = certsFolderOf(flags, env);
  if (!folder) return [];
  // The default folder is often in the home of another user.
  const level = (flags.certsDir ?? flags.configDir) === undefined ? 'debug' : 'warn';
  return await certificatesIn([join(folder, 'CAs'), join(folder, 'public.crt')], (path, error) =>
    logger.log(level, `the authorities in ${path} are not trusted: ${messageOf(error)}`),
  );
}

/**
 * MinIO's chart names a folder also when it has no certificate, so one without both files means
 * HTTP. If only one is missing or unreadable, the start fails when it reads them.
 */
export function certificateOf(
  { certsDir, configDir }: CertsFlags,
  env: NodeJS.ProcessEnv,
  logger: Logger,
): Pick<StartFlags, 'httpsCert' | 'httpsKey'> {
  const folder = certsFolderOf({ certsDir, configDir }, env);
  if (!folder) return {};
  const files = { httpsCert: join(folder, 'public.crt'), httpsKey: join(folder, 'private.key') };
  const found = Object.values(files).map(presenceOf);
  const isNamed = (certsDir ?? configDir) !== undefined;
  if (found.includes('present') || (isNamed && found.includes('unknown'))) return files;
  if (certsDir !== undefined) {
    logger.log(
      'warn',
      `${folder} has no public.crt and private.key, so the node serves plain HTTP`,
    );
  }
  return {};
}
