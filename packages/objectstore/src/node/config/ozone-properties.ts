/** The keys of `ozone-site.xml` that have an effect here, besides those that set Raft keys. */

import type { Logger } from 'kontiki';
import { parseAddress } from '../../model/address.js';
import { StoreError } from '../../model/errors.js';
import { isRedundancy } from '../../model/redundancy.js';
import { DEFAULT_OZONE_RPC_PORT } from '../front-ends/ozone.js';
import type { NodeOptions } from './options.js';
import { raftKeyOf } from './raft-properties.js';

type Value = string | number | boolean | readonly string[];
/** Returns undefined for a value that it cannot read. */
type Reader = readonly [expected: string, read: (text: string) => Value | undefined];

const TIME_MS = { '': 1, ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const BYTES = { '': 1, b: 1, kb: 2 ** 10, mb: 2 ** 20, gb: 2 ** 30, tb: 2 ** 40 };

const scaled =
  (units: Readonly<Record<string, number>>) =>
  (text: string): number | undefined => {
    const [, amount, unit = ''] = /^(\d+(?:\.\d+)?) ?([a-z]*)$/.exec(text.toLowerCase()) ?? [];
    const factor = Object.hasOwn(units, unit) ? units[unit] : undefined;
    return amount === undefined || factor === undefined
      ? undefined
      : Math.round(Number(amount) * factor);
  };
const split = (text: string): string[] =>
  text
    .split(',')
    .map((part) => part.trim())
    .filter(Boolean);
const withPort = (text: string) => (/:\d+$/.test(text) ? parseAddress(text) : undefined);

const TIME: Reader = ['a time such as 30s', scaled(TIME_MS)];
const MINUTES: Reader = ['a number of minutes', scaled({ '': 60_000 })];
const SIZE: Reader = ['a size such as 5GB', scaled(BYTES)];
const COUNT: Reader = ['a whole number', (text) => (/^\d+$/.test(text) ? Number(text) : undefined)];
const BOOLEAN: Reader = [
  'true or false',
  (text) => (/^(true|false)$/i.test(text) ? text.toLowerCase() === 'true' : undefined),
];
/** A quote, a comment, a variable or an invisible character would become part of a name. */
const DOUBTFUL = /^\[?['"“”‘’]|^\[\/|\s#|;|\$\{|[\p{Cc}\p{Cf}]/u;
const PLAINLY = 'without quotes, comments, unset variables or invisible characters';
const plain = (names: string[]): string[] | undefined =>
  names.length > 0 && names.every((name) => name !== '' && !DOUBTFUL.test(name))
    ? names
    : undefined;
const only = (names: string[] | undefined) => (names?.length === 1 ? names[0] : undefined);
/** Without Hadoop's storage types and schemes, as in `[SSD]file:///data`. */
const pathsOf = (text: string) =>
  plain(split(text).map((path) => path.replace(/^(\[\w+\])?(file:(\/\/)?)?/, '')));
const PATH: Reader = [`one directory, ${PLAINLY}`, (text) => only(pathsOf(text))];
const PATHS: Reader = [`directories with commas between them, ${PLAINLY}`, pathsOf];
const HOST: Reader = [`one host, ${PLAINLY}`, (text) => only(plain(split(text)))];
const HOSTS: Reader = [
  `hosts with commas between them, ${PLAINLY}`,
  (text) => (text === '' ? [] : plain(split(text))),
];
const PORT: Reader = ['HOST:PORT', (text) => withPort(text)?.port];
const OM_PORT: Reader = ['HOST:PORT', (text) => withPort(text)?.port ?? DEFAULT_OZONE_RPC_PORT];
const FACTORS: Readonly<Record<string, number>> = { 1: 1, 3: 3, ONE: 1, THREE: 3 };
const FACTOR: Reader = [
  '1 or 3, or with the type EC a code such as rs-3-2-1024k',
  (text) => Number(FACTORS[text]) || undefined,
];
const CODE: Reader = [
  'a Reed-Solomon code such as rs-3-2-1024k (there is no xor)',
  (text) => [/^(rs-\d+-\d+)(-\d+k?)?$/.exec(text.toLowerCase())?.[1]].find(isRedundancy),
];
/** Each has a key that ends in `.type`, and with the type EC it names a code. */
const REPLICATION_KEY = /^(ozone\.(?:server\.default\.)?replication)(\.type)?$/;

/** Each key, the option that it sets, and how its value is read. */
export const OZONE_KEYS: Readonly<Record<string, readonly [option: string, reader: Reader]>> = {
  'ozone.metadata.dirs': ['directory', PATH],
  'hdds.datanode.dir': ['disks', PATHS],
  'ozone.server.default.replication': ['replicas', FACTOR],
  'ozone.replication': ['replicas', FACTOR],
  'ozone.s3g.http-address': ['s3.port', PORT],
  'ozone.s3g.http-bind-host': ['s3.host', HOST],
  'ozone.s3g.domain.name': ['s3.domains', HOSTS],
  'ozone.om.address': ['ozone.rpcPort', OM_PORT],
  'ozone.om.grpc.port': ['ozone.grpcPort', COUNT],
  'ozone.scm.block.size': ['ozone.settings.blockBytes', SIZE],
  'hdds.heartbeat.interval': ['scm.settings.heartbeatMs', TIME],
  'ozone.scm.stale.node.interval': ['scm.settings.staleAfterMs', TIME],
  'ozone.scm.dead.node.interval': ['scm.settings.deadAfterMs', TIME],
  'ozone.scm.container.size': ['scm.settings.containerBytes', SIZE],
  'ozone.scm.datanode.pipeline.limit': ['scm.settings.pipelinesPerNode', COUNT],
  'ozone.scm.pipeline.owner.container.count': ['scm.settings.containersPerPipeline', COUNT],
  'ozone.om.open.key.expire.threshold': ['om.settings.longLivedOpenKeyMs', TIME],
  'ozone.om.lease.soft.limit': ['om.settings.leaseSoftLimitMs', TIME],
  'ozone.fs.trash.interval': ['om.settings.trashIntervalMs', MINUTES],
  'fs.trash.interval': ['om.settings.trashIntervalMs', MINUTES],
  'ozone.fs.trash.checkpoint.interval': ['om.settings.trashCheckpointMs', MINUTES],
  'fs.trash.checkpoint.interval': ['om.settings.trashCheckpointMs', MINUTES],
  'hdds.container.chunk.write.sync': ['datanode.settings.syncWrites', BOOLEAN],
};

/** Protection that an operator counts on, and that must not be dropped in silence. */
const PROTECTIONS: Readonly<Record<string, string>> = {
  'ozone.security.enabled': 'there is no Kerberos',
  'ozone.acl.enabled': "Ozone's ACLs are stored and not enforced",
  'hdds.block.token.enabled': 'there are no block tokens',
  'hdds.container.token.enabled': 'there are no container tokens',
  'hdds.grpc.tls.enabled': 'TLS is turned on by --tls-ca, --tls-cert and --tls-key',
};

function readValue(key: string, text: string, [expected, read]: Reader): Value {
  const value = read(text);
  if (value === undefined) throw invalid(`${key} is "${text}": write ${expected}`);
  return value;
}

/** The node's directory, if `properties` names it. */
export function directoryIn(properties: Readonly<Record<string, string>>): string | undefined {
  const key = 'ozone.metadata.dirs';
  const text = properties[key];
  return text === undefined ? undefined : String(readValue(key, text.trim(), PATH));
}

/** Fills in the options that `properties` sets, and reports the keys that have no effect. */
export function applyOzoneProperties(given: NodeOptions, logger: Logger): NodeOptions {
  let options = given;
  const ignored: string[] = [];
  for (const [key, raw] of Object.entries(given.properties ?? {})) {
    const text = raw.trim();
    const [, replicationKey, isType] = REPLICATION_KEY.exec(key) ?? [];
    const type =
      replicationKey && given.properties?.[`${replicationKey}.type`]?.trim().toUpperCase();
    if (type === 'EC') {
      const code = readValue(
        `${replicationKey}`,
        given.properties?.[`${replicationKey}`]?.trim() ?? '',
        CODE,
      );
      options = withDefault(options, ['redundancy'], code);
    }
    if (type === 'EC' || (isType && type === 'RATIS')) continue;
    const known = Object.hasOwn(OZONE_KEYS, key) ? OZONE_KEYS[key] : undefined;
    // Ozone's own key for the trash wins over Hadoop's.
    if (known !== undefined && given.properties?.[`ozone.${key}`] !== undefined) continue;
    if (known?.[0].startsWith('ozone.') && given.ozone === undefined) {
      // A key never opens ports that have no authentication.
      ignored.push(`${key} (without --ozone)`);
    } else if (known !== undefined) {
      const [path, reader] = known;
      options = withDefault(options, path.split('.'), readValue(key, text, reader));
    } else if (Object.hasOwn(PROTECTIONS, key) && text.toLowerCase() !== 'false') {
      if (key === 'hdds.grpc.tls.enabled' && given.tls !== undefined) continue;
      throw invalid(
        `${key} is "${text}", but ${PROTECTIONS[key]}. Remove the key to run without it`,
      );
    } else if (!(['om', 'scm', 'datanode'] as const).some((role) => raftKeyOf(role, key))) {
      ignored.push(key);
    }
  }
  if (ignored.length > 0)
    logger.log('warn', `these keys have no effect here: ${ignored.join(', ')}`);
  return withSilenceTimeout(options);
}

/** Ozone has no counterpart of `silentAfterMs`, which must exceed its long heartbeat interval. */
function withSilenceTimeout(options: NodeOptions): NodeOptions {
  const heartbeatMs = options.scm?.settings?.heartbeatMs;
  if (heartbeatMs === undefined || options.properties?.['hdds.heartbeat.interval'] === undefined) {
    return options;
  }
  const { staleAfterMs = Math.max(30_000, heartbeatMs * 4) } = options.scm?.settings ?? {};
  const silentAfterMs = Math.min(staleAfterMs, Math.max(4000, heartbeatMs * 3));
  const settings = { staleAfterMs, silentAfterMs, ...options.scm?.settings };
  return { ...options, scm: { ...options.scm, settings } };
}

/** A copy of `target` with the value at `path`, unless it has one there. */
function withDefault<Target extends object>(target: Target, path: string[], value: Value): Target {
  const [name = '', ...rest] = path;
  const present = (target as Record<string, object | undefined>)[name];
  const next = rest.length === 0 ? (present ?? value) : withDefault(present ?? {}, rest, value);
  return { ...target, [name]: next };
}

const invalid = (message: string): StoreError => new StoreError('InvalidConfiguration', message);
