/** The arguments that name a copy and open it. */
import { randomBytes } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { type Command, InvalidArgumentError } from 'commander';
import { badArgument } from 'kontiki/cli';
import { resolve } from 'kontiki/internal';
import { messageOf } from '../../model/errors.js';
import type { SiteAccess } from '../../rpc/api/site-api.js';
import { isUrl } from '../../site/targets/location.js';
import { parseDuration } from '../arguments.js';
import { readTextFile } from '../text-files.js';

export interface AccessFlags {
  readonly keyFile: string;
  readonly credentialsFile?: string;
  readonly region?: string;
  readonly caFile?: string;
  readonly allowHttp?: boolean;
}

export interface PointFlags {
  readonly at?: number;
  readonly history?: string;
}

export function addAccessOptions(
  command: Command,
  keyHelp = 'the file with the copy key',
): Command {
  return command
    .argument('<url>', 'https://HOST/BUCKET/PREFIX, or the path of a folder')
    .requiredOption('--key-file <file>', keyHelp)
    .option('--credentials-file <file>', 'the access key of the S3 service, as ID:SECRET')
    .option('--region <name>', 'the region of the bucket; default: us-east-1')
    .option('--ca-file <file>', "further authorities for the service's certificate, in PEM")
    .option('--allow-http', 'allow http:// to another machine');
}

export function addPointOptions(command: Command): Command {
  return command
    .option('--at <time>', 'the last point up to this time, as in 2026-05-04T13:59:00Z', time)
    .option('--history <name>', 'a history from `site points`; default: the latest');
}

export function duration(text: string): number {
  const durationMs = parseDuration(text);
  if (durationMs > 0) return durationMs;
  throw new InvalidArgumentError('Expected a number and s, m, h or d, such as 30m');
}

const RATE_UNITS = ['', 'k', 'm', 'g'];

/** Bytes in a second. `Mb` is refused, because it may mean bits. */
export function rate(text: string): number {
  const [, count, unit = ''] = /^(\d{1,12}(?:\.\d+)?)(?:([kKMG])i?B?)?(?:\/s)?$/.exec(text) ?? [];
  if (count === undefined) throw new InvalidArgumentError('Expected bytes a second, such as 2MiB');
  return Math.round(Number(count) * 1024 ** RATE_UNITS.indexOf(unit.toLowerCase()));
}

/** A time without a zone is local. */
export function time(text: string): number {
  const form = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?)(Z|[+-]\d\d:\d\d)?$/;
  const [, day = '', clock, zone = ''] = form.exec(text) ?? [];
  const timeMs = Date.parse(`${day}T${clock}${zone}`);
  // Date takes the 30th of February for a day in March.
  if (Number.isNaN(timeMs) || !new Date(day).toISOString().startsWith(day)) {
    throw new InvalidArgumentError('Expected a time such as 2026-05-04T13:59:00Z');
  }
  if (timeMs <= Date.now()) return timeMs;
  const shown = new Date(timeMs).toISOString();
  throw new InvalidArgumentError(`${shown} is in the future. Check the date and the time zone`);
}

/** `ID:SECRET`, or the two lines of Amazon's credentials file. */
export function credentialsIn(text: string): NonNullable<SiteAccess['credentials']> {
  const valuesOf = (name: string): string[] =>
    [...text.matchAll(new RegExp(`^\\s*${name}\\s*=\\s*(\\S+)\\s*$`, 'gim'))].map(
      (one) => `${one[1]}`,
    );
  const [ids, secrets] = [valuesOf('aws_access_key_id'), valuesOf('aws_secret_access_key')];
  const [, id = ids[0], secret = secrets[0]] = /^([^\s:]+):([^\n]+)$/.exec(text.trim()) ?? [];
  if (id !== undefined && secret !== undefined && ids.length <= 1) return { id, secret };
  throw badArgument('the file of --credentials-file must hold one access key, as ID:SECRET');
}

export function createKeyFile(path: string): void {
  try {
    const options = { flag: 'wx', mode: 0o600, flush: true };
    writeFileSync(path, `${randomBytes(32).toString('base64')}\n`, options);
  } catch (error) {
    throw badArgument(`cannot create the file of --key-file: ${messageOf(error)}`);
  }
}

/** The URL, or the absolute path of a folder. */
export function locationIn(text: string): string {
  if (isUrl(text)) return text;
  const [first = ''] = text.split('/');
  if (!/^[\w-]+(\.[\w-]+)+(:\d+)?$|^[\w.[\]:-]+:\d+$/.test(first) || existsSync(first)) {
    return resolve(text);
  }
  throw badArgument(`there is no folder ${first}. If that is a host, write https://${text}`);
}

export function accessOf(url: string, flags: AccessFlags): SiteAccess {
  const { keyFile, credentialsFile, region, caFile, allowHttp } = flags;
  const location = locationIn(url);
  const credentials = credentialsFile && readTextFile('--credentials-file', credentialsFile);
  const ca = caFile && readTextFile('--ca-file', caFile);
  if (ca !== undefined && !ca.includes('-----BEGIN CERTIFICATE-----')) {
    throw badArgument(`${caFile} holds no certificate in PEM: name another file with --ca-file`);
  }
  return {
    url: location,
    key: readTextFile('--key-file', keyFile).trim() || 'empty',
    credentials: credentials === undefined ? undefined : credentialsIn(credentials),
    region,
    ca,
    allowHttp,
  };
}
