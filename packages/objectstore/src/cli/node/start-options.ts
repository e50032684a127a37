/** Turns the flags of `start` into the options of a node. */

import { readFileSync } from 'node:fs';
import { type Logger, type LogLevel, readConfigurationFile } from 'kontiki';
import { badArgument, CliError, ExitCode, lineOf, type TlsFiles, tlsOf } from 'kontiki/cli';
import { machineMeans, openFilesMax } from 'kontiki/internal';
import type { Credentials } from '../../client/access/access-keys.js';
import { checkDeclarations, type Declarations } from '../../client/access/declarations.js';
import { overruledText } from '../../client/access/declared-providers.js';
import { parseRedundancy } from '../../model/redundancy.js';
import type { HttpsOptions, NodeOptions, OzoneOptions } from '../../node/config/options.js';
import { directoryIn } from '../../node/config/ozone-properties.js';
import type { Founding } from '../../node/startup/bootstrap.js';
import type { StoreNode } from '../../node/store-node.js';
import { ROLE_NAMES, type RoleName } from '../../rpc/api/node-api.js';
import { readDeclaredFile } from '../site/declared-site.js';
import { masterKeysIn, readTextFile } from '../text-files.js';
import { type AuditFlags, auditOptionsOf } from './log-flags.js';
import {
  ignoredVariables,
  isAutoEncryptionOn,
  isPrometheusPublic,
  listVariable,
  minioDeclarations,
  minioRoot,
  minioSettings,
  switchWarnings,
  variable,
} from './minio-environment.js';
import { minioProviders } from './minio-providers.js';
import { s3SettingsFor } from './s3-defaults.js';

export interface StartFlags extends TlsFiles, AuditFlags {
  readonly dir?: string;
  readonly disk?: readonly string[];
  readonly zone?: string;
  readonly leaderZone?: string;
  readonly bucket?: readonly string[];
  readonly declare?: string;
  readonly masterKeyFile?: string;
  readonly masterKeyLost?: boolean;
  readonly autoEncrypt?: boolean;
  readonly trustedProxies?: readonly string[];
  readonly allowedOrigins?: readonly string[];
  readonly allowAnonymousWrites?: boolean;
  readonly s3Host?: string;
  readonly s3Port?: number;
  readonly s3Domain?: readonly string[];
  readonly httpsCert?: string;
  readonly httpsKey?: string;
  readonly accessLog?: string;
  readonly ozone?: boolean;
  readonly ozoneHost?: string;
  readonly ozonePort?: number;
  readonly ozoneGrpcPort?: number;
  readonly peers?: readonly string[];
  readonly join?: readonly string[];
  readonly address?: string;
  readonly port?: number;
  readonly moved?: readonly string[];
  readonly bind?: string;
  readonly roles?: readonly string[];
  readonly replicas?: number;
  readonly redundancy?: string;
  readonly insecure?: boolean;
  readonly metricsHost?: string;
  readonly metricsPort?: number;
  readonly console?: boolean;
  readonly consoleHost?: string;
  readonly consolePort?: number;
  readonly consoleAllowedHosts?: readonly string[];
  readonly consoleAllowChanges?: boolean;
  readonly consoleS3Url?: string;
  readonly conf?: readonly string[];
  readonly set?: readonly (readonly [string, string])[];
  readonly logLevel: LogLevel;
  readonly json?: boolean;
  /** Variables of MinIO that the command has read itself. */
  readonly usedVariables?: readonly string[];
  /** Certificates in PEM that outgoing calls trust, besides those of the machine. */
  readonly authorities?: readonly string[];
  readonly founding?: Founding;
  /** Is called after each start of the node in this process. */
  onReady?(node: StoreNode, options: NodeOptions): void;
}

/** The capital letter tells `ozone.blockBytes` from a key such as `ozone.replication`. */
const SETTING = /^(om|scm|datanode|s3|transfer|ozone(?=\.[a-z]+[A-Z]))\.(\w+)$/;

export function nodeOptionsOf(
  flags: StartFlags,
  defaultDirectory: string | undefined,
  logger: Logger,
): NodeOptions {
  const entries = [
    ...minioSettings(),
    ...readConfiguration(flags.conf ?? [], logger),
    ...settingsOfVariable(),
    ...(flags.set ?? []),
  ];
  const settingsOf = (part: string): Record<string, never> =>
    Object.fromEntries(
      entries.flatMap(([key, value]) => {
        const [, owner, name] = SETTING.exec(key) ?? [];
        return owner === part ? [[name, settingValue(value.trim())]] : [];
      }),
    );
  const properties = Object.fromEntries(entries.filter(([key]) => !SETTING.test(key)));
  const masterKeys = masterKeysOf(flags);
  const means = machineMeans();
  return {
    directory: flags.dir ?? directoryIn(properties) ?? defaultDirectory,
    disks: flags.disk,
    zone: flags.zone,
    leaderZone: flags.leaderZone,
    address: flags.address,
    port: flags.port,
    bindHost: flags.bind,
    peers: flags.peers,
    join: flags.join,
    moved: flags.moved && movesOf(flags.moved),
    roles: flags.roles?.map(roleOf),
    replicas: flags.replicas,
    redundancy: flags.redundancy === undefined ? undefined : parseRedundancy(flags.redundancy),
    tls: tlsOf(flags),
    insecure: flags.insecure,
    accessKey: presetKey(logger),
    buckets: flags.bucket,
    masterKeys,
    masterKeyLost: flags.masterKeyLost,
    s3: {
      host: flags.s3Host,
      port: flags.s3Port,
      domains: flags.s3Domain ?? listVariable('MINIO_DOMAIN'),
      trustedProxies: flags.trustedProxies?.filter((one) => one !== 'none'),
      allowedOrigins: flags.allowedOrigins ?? listVariable('MINIO_API_CORS_ALLOW_ORIGIN'),
      allowAnonymousWrites: flags.allowAnonymousWrites,
      autoEncrypt: autoEncryptOf(flags, masterKeys),
      publicMetrics: isPrometheusPublic(),
      tls: httpsOf(flags),
      settings: s3SettingsFor(settingsOf('s3'), { ...means, openFiles: openFilesMax() }, logger),
    },
    ozone: ozoneOf(flags, settingsOf('ozone')),
    audit: auditOptionsOf(flags),
    monitoring: { host: flags.metricsHost, port: flags.metricsPort },
    console: flags.console === false ? undefined : consoleOf(flags),
    om: { settings: settingsOf('om') },
    scm: { settings: settingsOf('scm') },
    datanode: {
      settings: { ...(isAlone(flags) && { portThreads: 0 }), ...settingsOf('datanode') },
    },
    transfer: settingsOf('transfer'),
    properties,
    logger,
  };
}

function ozoneOf(flags: StartFlags, settings: Record<string, never>): OzoneOptions | undefined {
  const ports = { host: flags.ozoneHost, rpcPort: flags.ozonePort, grpcPort: flags.ozoneGrpcPort };
  if (flags.ozone) return { ...ports, settings };
  if (Object.values({ ...ports, ...settings }).every((one) => one === undefined)) return undefined;
  throw badArgument("the ports and settings for Ozone's clients need --ozone");
}

export function httpsOf({ httpsCert, httpsKey }: StartFlags): HttpsOptions | undefined {
  if (httpsCert === undefined && httpsKey === undefined) return undefined;
  if (httpsCert === undefined || httpsKey === undefined) {
    throw badArgument('--https-cert and --https-key must be given together');
  }
  const read = (flag: string, file: string): Buffer => {
    if (file.includes('-----BEGIN')) throw badArgument(`${flag} takes a file, not its content`);
    try {
      return readFileSync(file);
    } catch (cause) {
      throw new CliError(`cannot read ${flag}: ${lineOf(cause)}`, ExitCode.FAILURE, { cause });
    }
  };
  return { cert: read('--https-cert', httpsCert), key: read('--https-key', httpsKey) };
}

function consoleOf(flags: StartFlags): NodeOptions['console'] {
  return {
    host: flags.consoleHost,
    port: flags.consolePort,
    allowedHosts: flags.consoleAllowedHosts,
    allowChanges: flags.consoleAllowChanges,
    s3Url: flags.consoleS3Url,
    tls: httpsOf(flags),
  };
}

function readConfiguration(files: readonly string[], logger: Logger): [string, string][] {
  if (files.length === 0) return [];
  // Every key is ours to judge: the node reports those without effect.
  const { properties, settings, warnings } = readConfigurationFile(files, {
    applicationPrefixes: [''],
  });
  for (const warning of warnings) logger.log('warn', warning);
  return [...settings].map(([key, { value }]) => [key, properties.getExpanded(key) ?? value]);
}

/** What is neither a number nor a boolean stays text, which its setting may then refuse. */
function settingValue(text: string): unknown {
  if (/^(true|false)$/i.test(text)) return text.toLowerCase() === 'true';
  return /^\d+(\.\d+)?(e\d+)?$/.test(text) ? Number(text) : text;
}

function movesOf(texts: readonly string[]): Record<string, string> {
  const moves = new Map<string, string>();
  for (const [from, to] of texts.map(moveOf)) {
    const other = moves.get(from) ?? to;
    if (other !== to)
      throw badArgument(`--moved names both ${other} and ${to} for ${from}: keep one`);
    moves.set(from, to);
  }
  return Object.fromEntries(moves);
}

function moveOf(text: string): [string, string] {
  const [from, to, more] = text.split('=');
  if (from && to && more === undefined) return [from, to];
  throw badArgument(`--moved: write OLD=NEW, such as host1:9854=host4:9854, and not ${text}`);
}

function roleOf(name: string): RoleName {
  const role = ROLE_NAMES.find((one) => one === name);
  if (role !== undefined) return role;
  throw badArgument(`--roles: there is no role ${name}; there are ${ROLE_NAMES.join(', ')}`);
}

function presetKey(logger: Logger): Credentials | undefined {
  const { KONTIKI_ACCESS_KEY: id, KONTIKI_SECRET_KEY: secret } = process.env;
  if (id && secret) return { id, secret };
  if (id || secret) {
    throw badArgument('set both KONTIKI_ACCESS_KEY and KONTIKI_SECRET_KEY, or neither');
  }
  if (id === '' || secret === '') {
    logger.log('warn', 'KONTIKI_ACCESS_KEY and KONTIKI_SECRET_KEY are empty, so no key is preset');
  }
  return minioRoot();
}

function masterKeysOf({ masterKeyFile: file }: StartFlags): string[] | undefined {
  if (file !== undefined) return masterKeysIn(file, readTextFile('--master-key-file', file));
  const text = variable('KONTIKI_MASTER_KEY') ?? variable('MINIO_KMS_SECRET_KEY');
  return text === undefined ? undefined : masterKeysIn('KONTIKI_MASTER_KEY', text);
}

/** A node without the OM needs no master key of its own. */
function autoEncryptOf(flags: StartFlags, masterKeys: string[] | undefined): true | undefined {
  if (!flags.autoEncrypt && !isAutoEncryptionOn()) return undefined;
  if (masterKeys !== undefined || flags.roles?.includes('om') === false) return true;
  const what = flags.autoEncrypt ? '--auto-encrypt' : 'MINIO_KMS_AUTO_ENCRYPTION';
  throw badArgument(`${what} needs a master key: give --master-key-file or MINIO_KMS_SECRET_KEY`);
}

/** Those of the file, and those of MinIO's variables. */
export async function declarationsOf(
  flags: StartFlags,
  logger: Logger,
): Promise<Declarations | undefined> {
  const { providers, used } = minioProviders(logger);
  for (const warning of switchWarnings()) logger.log('warn', warning);
  used.push(...(flags.usedVariables ?? []));
  const ignored = ignoredVariables().filter((name) => !used.includes(name));
  if (ignored.length > 0)
    logger.log('warn', `these variables have no effect: ${ignored.join(', ')}`);
  if (ignored.some((name) => name.startsWith('MINIO_IDENTITY_OPENID_')))
    logger.log('warn', "only an import reads a provider's variables without its CONFIG_URL");
  const { webhooks = [], buckets = [] } = minioDeclarations();
  if (flags.declare === undefined)
    return [webhooks, buckets, providers].flat().length > 0
      ? { webhooks, buckets, providers }
      : undefined;
  const file = await readDeclaredFile(flags.declare);
  checkDeclarations(file);
  const declared = new Set(file.providers?.map(({ name }) => name));
  for (const { name } of providers) if (declared.has(name)) logger.log('warn', overruledText(name));
  return {
    ...file,
    webhooks: [...webhooks, ...(file.webhooks ?? [])],
    buckets: [...buckets, ...(file.buckets ?? [])],
    providers: [...providers.filter(({ name }) => !declared.has(name)), ...(file.providers ?? [])],
  };
}

/** Commas separate too, unless no further name follows, as in a list of hosts. */
function settingsOfVariable(): (readonly [string, string])[] {
  const words = (process.env['KONTIKI_SET'] ?? '').split(/,?\s+|,(?=[\w.-]+=|$)/);
  return words.filter(Boolean).map((word) => {
    const [, name, value] = /^([\w.-]+)=(.*)$/.exec(word) ?? [];
    if (name !== undefined && value !== undefined) return [name, value];
    const shown = JSON.stringify(word.slice(0, 60));
    throw badArgument(`KONTIKI_SET has ${shown}: write NAME=VALUE, with spaces between settings`);
  });
}

/** On a node that only its own gateway writes to, I/O threads make large uploads slower. */
function isAlone({ peers, join, ozone }: Pick<StartFlags, 'peers' | 'join' | 'ozone'>): boolean {
  return (peers?.length ?? 0) <= 1 && join === undefined && ozone !== true;
}
