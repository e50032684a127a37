/** What a Compose file for MinIO sets, so that it works with this store. */
import { existsSync } from 'node:fs';
import { badArgument } from 'kontiki/cli';
import { resolve } from 'kontiki/internal';
import type { Credentials } from '../../client/access/access-keys.js';
import type { Declarations } from '../../client/access/declarations.js';
import { OFF, ON } from '../../client/access/declared-providers.js';
import { parseDuration } from '../arguments.js';
import { readTextFile } from '../text-files.js';

const WEBHOOK =
  /^MINIO_NOTIFY_WEBHOOK_(ENABLE|ENDPOINT|AUTH_TOKEN|QUEUE_DIR|QUEUE_LIMIT)(?:_(.+))?$/;
const AUDIT = /^MINIO_AUDIT_WEBHOOK_(ENABLE|ENDPOINT|AUTH_TOKEN|BATCH_SIZE)(_.+)?$/;
const SECRET = /^MINIO_(ROOT_USER|ROOT_PASSWORD|ACCESS_KEY|(KMS_)?SECRET_KEY)(_FILE)?$/;
const OTHER = /^MINIO_(DOMAIN|DEFAULT_BUCKETS|KMS_AUTO_ENCRYPTION|PROMETHEUS_AUTH_TYPE)$/;
const API = /^MINIO_API_(CORS_ALLOW_ORIGIN|STALE_UPLOADS_EXPIRY)$/;

const LENIENT_SWITCH = /^MINIO_(BROWSER|(NOTIFY_WEBHOOK|IDENTITY_OPENID)_ENABLE(_.+)?)$/;

const DOCKER_SECRETS = '/run/secrets';
/** MinIO's image sets these variables itself, so each counts only if its file exists. */
const FILES_OF_IMAGE: Readonly<Record<string, string>> = {
  MINIO_ACCESS_KEY_FILE: 'access_key',
  MINIO_SECRET_KEY_FILE: 'secret_key',
  MINIO_ROOT_USER_FILE: 'access_key',
  MINIO_ROOT_PASSWORD_FILE: 'secret_key',
  MINIO_KMS_SECRET_KEY_FILE: 'kms_master_key',
  MINIO_CONFIG_ENV_FILE: 'config.env',
};
/** The two halves of the root key, each under its present name and its former one. */
const ROOT_VARIABLES = [
  ['MINIO_ROOT_USER', 'MINIO_ACCESS_KEY'],
  ['MINIO_ROOT_PASSWORD', 'MINIO_SECRET_KEY'],
] as const;

/** The content of the file or Docker secret that a variable names, from the first of `folders`. */
function contentOf(
  name: string,
  folders: readonly string[],
  mayBeMissing = false,
): string | undefined {
  const file = process.env[name];
  if (!file) return undefined;
  const path = folders.map((folder) => resolve(folder, file)).find((one) => existsSync(one));
  if (path === undefined && (mayBeMissing || FILES_OF_IMAGE[name] === file)) return undefined;
  return readTextFile(name, path ?? file);
}

/** The value of a variable, or the content of the file or Docker secret that `NAME_FILE` names. */
export function variable(name: string): string | undefined {
  return process.env[name] || contentOf(`${name}_FILE`, ['.', DOCKER_SECRETS])?.trim();
}

/** Lines of `[export] NAME=VALUE`. Unlike in a shell, `#` and `$` in a value are text. */
export function parseEnvironmentFile(text: string): [name: string, value: string][] {
  return text.split('\n').flatMap((line, index): [string, string][] => {
    if (/^\s*(#|$)/.test(line)) return [];
    const [, name, value = ''] = /^(?:export\s+)?([^=]+)=(.*)$/.exec(line.trim()) ?? [];
    // MinIO takes any name. A misspelt one of ours must not lose its effect in silence.
    if (name !== undefined && !/^(MINIO|KONTIKI)_.*\s/.test(name))
      return [[name, /^(["'])(.*)\1$/.exec(value)?.[2] ?? value]];
    throw badArgument(`line ${index + 1} of MINIO_CONFIG_ENV_FILE: write NAME=VALUE`);
  });
}

/** As at MinIO, the variables of the file override those of the process, and their files. */
export function loadEnvironmentFile(): void {
  const given = new Map(parseEnvironmentFile(contentOf('MINIO_CONFIG_ENV_FILE', ['.']) ?? ''));
  for (const [name, value] of given) {
    if (/^(MINIO|KONTIKI)_/.test(name)) process.env[name] = value;
  }
  for (const names of ROOT_VARIABLES) {
    if (given.get(names[0])) for (const name of names) delete process.env[`${name}_FILE`];
  }
}

export const listVariable = (name: string): string[] | undefined =>
  process.env[name]?.match(/[^\s,]+/g) ?? undefined;

/** A misspelt value must not leave objects unencrypted. */
export function isAutoEncryptionOn(): boolean {
  const value = process.env['MINIO_KMS_AUTO_ENCRYPTION']?.trim() ?? '';
  if (ON.test(value)) return true;
  if (value === '' || OFF.test(value)) return false;
  throw badArgument(`MINIO_KMS_AUTO_ENCRYPTION must be on or off, and not ${value}`);
}

export const isBrowserOff = (): boolean =>
  OFF.test(unquoted(process.env['MINIO_BROWSER']?.trim() ?? ''));

/**
 * Names each switch whose value is neither on nor off, as with a comment after it. Earlier releases
 * have started with such values, so they are no errors.
 */
export function switchWarnings(): string[] {
  return Object.entries(process.env).flatMap(([name, given = '']) => {
    // The variables of a webhook are read as they are, with any quotes.
    const value = WEBHOOK.test(name) ? given : unquoted(given.trim());
    if (!LENIENT_SWITCH.test(name) || value === '' || ON.test(value) || OFF.test(value)) return [];
    const effect = name === 'MINIO_BROWSER' ? 'on' : 'off';
    const shown = JSON.stringify(value.slice(0, 60));
    return `${name} must be on or off, and not ${shown}. For now it counts as ${effect}`;
  });
}

/** The list form of a Compose file leaves the quotes in the value. */
export const unquoted = (value: string): string => value.replace(/^(["'])(.*)\1$/, '$2');

/** The settings that MinIO's variables stand for. Its times may have several parts: `1h30m`. */
export function minioSettings(): [name: string, value: string][] {
  const name = 'MINIO_API_STALE_UPLOADS_EXPIRY';
  const text = unquoted(process.env[name]?.trim() ?? '');
  if (text === '') return [];
  let expiryMs = 0;
  for (const part of text === '0' ? [] : text.split(/(?<=[a-z])(?=\d)/)) {
    const [, count, unit] = /^(\d{1,7}(?:\.\d+)?)([a-z]+)$/.exec(part) ?? [];
    expiryMs += Number(count) * parseDuration(`1${unit}`);
  }
  // With 0 the store keeps its default, because no upload could otherwise finish.
  if (expiryMs === 0) return [];
  if (expiryMs >= 1000) return [['om.abandonedUploadMs', `${Math.round(expiryMs)}`]];
  const shown = JSON.stringify(text.slice(0, 60));
  throw badArgument(`${name} must be a time from 1s, such as 24h or 1h30m, and not ${shown}`);
}

export function isPrometheusPublic(): boolean {
  const value = process.env['MINIO_PROMETHEUS_AUTH_TYPE']?.trim() ?? '';
  const type = unquoted(value).toLowerCase();
  if (/^(public|jwt|)$/.test(type)) return type === 'public';
  throw badArgument(`MINIO_PROMETHEUS_AUTH_TYPE must be public or jwt, and not ${value}`);
}

/** As at MinIO, a file under either name overrides the variable. A Docker secret is first. */
export function minioRoot(secrets = DOCKER_SECRETS): Credentials | undefined {
  const { env } = process;
  const present = ROOT_VARIABLES.map(([name, former]) => {
    const read = (one: string) =>
      contentOf(`${one}_FILE`, [secrets, '.'], Boolean(env[name] || env[one]))?.trim();
    return read(name) || read(former) || env[name];
  });
  const hasPresentNames = ROOT_VARIABLES.some(([name]) => env[name]);
  const [id, secret] = ROOT_VARIABLES.map(
    ([, former], at) => present[at] || (hasPresentNames ? undefined : env[former]),
  );
  if (id && secret) return { id, secret };
  if (!id && !secret) return undefined;
  throw badArgument('set both MINIO_ROOT_USER and MINIO_ROOT_PASSWORD, or neither');
}

const UPLOADS = ['PutObject', 'DeleteObject', 'AbortMultipartUpload', 'ListMultipartUploadParts'];
/** The actions of `mc anonymous set upload` and `public`, on objects and on the bucket. */
const ANONYMOUS_ACTIONS = new Map([
  ['upload', [...UPLOADS, 'GetBucketLocation', 'ListBucketMultipartUploads']],
  [
    'public',
    [...UPLOADS, 'GetObject', 'GetBucketLocation', 'ListBucketMultipartUploads', 'ListBucket'],
  ],
]);

function anonymousPolicy(bucket: string, name: string): string | object {
  if (name === 'download') return name;
  const Action = ANONYMOUS_ACTIONS.get(name)?.map((action) => `s3:${action}`);
  if (Action === undefined) {
    const choices = 'none, download, upload or public';
    throw badArgument(
      `MINIO_DEFAULT_BUCKETS: after "${bucket}:" write ${choices}, and not ${name}`,
    );
  }
  const Resource = [`arn:aws:s3:::${bucket}`, `arn:aws:s3:::${bucket}/*`];
  const Statement = [{ Effect: 'Allow', Principal: { AWS: ['*'] }, Action, Resource }];
  return { Version: '2012-10-17', Statement };
}

/** The webhooks and buckets of the variables. */
export function minioDeclarations(): Declarations {
  const webhooks = Object.entries(process.env).flatMap(([key, value = '']) => {
    const [, field, name] = WEBHOOK.exec(key) ?? [];
    if (field !== 'ENABLE' || !ON.test(value)) return [];
    const named = (part: string): string => `MINIO_NOTIFY_WEBHOOK_${part}${name ? `_${name}` : ''}`;
    const url = variable(named('ENDPOINT'));
    const token = variable(named('AUTH_TOKEN'));
    if (url === undefined) throw badArgument(`${key} needs ${named('ENDPOINT')}`);
    return [{ name: name ?? '_', url, token }];
  });
  const buckets = (listVariable('MINIO_DEFAULT_BUCKETS') ?? []).map((text) => {
    const [name = '', policy = 'none'] = text.split(':');
    return policy === 'none' ? { name } : { name, policy: anonymousPolicy(name, policy) };
  });
  return { webhooks, buckets };
}

/** The names of the variables that are set and have no effect. */
export function ignoredVariables(): string[] {
  const { env } = process;
  const used = [SECRET, OTHER, API, WEBHOOK, AUDIT];
  // With a key of our own, that of the root user is not stored.
  if (env['MINIO_API_ROOT_ACCESS']?.trim() === (env['KONTIKI_ACCESS_KEY'] ? 'off' : 'on')) {
    used.push(/^MINIO_API_ROOT_ACCESS$/);
  }
  return Object.keys(env).filter(
    (name) => name.startsWith('MINIO_') && !used.some((one) => one.test(name)),
  );
}
