/**
 * Reads what `mc admin config` has stored. Each setting is kept, is known to be harmless, or is
 * named (spec: O-100g). No remark shows a value, which may be a secret.
 */
import {
  MINIO_PROVIDER_KEYS,
  NO_VENDOR,
  providerOfMinio,
  providerVariable,
} from '../client/access/declared-providers.js';
import type { Provider } from '../model/access/providers.js';
import { isStoreError } from '../model/errors.js';
import type { Webhook } from '../rpc/api/protection-api.js';
import type { Source } from './drives/source.js';
import { type Fields, fieldsOf, listOf, textOf } from './drives/values.js';
import { asUnreadable, type Report, unreadable } from './report.js';
import { type MinioSecrets, readSystemJson } from './system-files.js';

export type Variables = Readonly<Record<string, string | undefined>>;

export interface ServerSettings {
  readonly webhooks: readonly Webhook[];
  readonly providers: readonly Provider[];
  readonly rootAccess: 'on' | 'off' | 'unknown';
  /** The only origins that browsers could call from. Undefined for all. */
  readonly storedOrigins: string | undefined;
  /** Why the stored policies do not say what a key could do. */
  readonly doubt: string | undefined;
}

/** One target of a subsystem that is not turned off, with the values that are not empty. */
interface Target {
  readonly subsystem: string;
  readonly name: string;
  readonly values: ReadonlyMap<string, string>;
}

/** These only tune MinIO's own work, or concern its console and its vendor. */
const HARMLESS = [
  /^(batch|browser|cache|callhome|crawler|credentials|drive|heal|ilm|scanner|subnet) /,
  /^api (requests_|replication_|.*_(deadline|workers|interval)$|list_quorum$|.*odirect$)/,
  /^api (gzip_objects|sync_events|extend_list_cache_life)$/,
  /^storage_class (rrs|optimize|inline_block|dma)$/,
  /^compression (allow_encryption|extensions|mime_types)$/,
  /^site name$| comment$/,
];
const KEPT = [
  /^notify_webhook (enable|endpoint|auth_token|queue_\w+)$/,
  new RegExp(`^identity_openid (${MINIO_PROVIDER_KEYS})$`),
];
const DEFAULTS: Variables = {
  'api root_access': 'on',
  'api cors_allow_origin': '*',
  'api stale_uploads_expiry': '24h',
  'api object_max_versions': '9223372036854775807',
  'identity_tls skip_verify': 'off',
};
const ANY_REGION = 'this store accepts requests that are signed for any region';
/** What becomes of the settings whose loss stops no import. */
const NOTES: Variables = {
  'api root_access': "MinIO's root user and its service accounts are not imported if it is off",
  'api cors_allow_origin': 'this store takes it from MINIO_API_CORS_ALLOW_ORIGIN',
  'api stale_uploads_expiry': 'this store takes it from MINIO_API_STALE_UPLOADS_EXPIRY',
  'api object_max_versions': 'this store does not limit the versions of a key in this way',
  'storage_class standard': 'this store takes it from MINIO_STORAGE_CLASS_STANDARD or --redundancy',
  'compression enable': 'this store does not compress objects',
  'identity_openid vendor': NO_VENDOR,
  'identity_openid keycloak_realm': NO_VENDOR,
  'identity_openid keycloak_admin_url': NO_VENDOR,
  'region name': ANY_REGION,
  'site region': ANY_REGION,
};
/** These subsystems need no `enable`, and are idle without this value. */
const ADDRESSES: Variables = {
  etcd: 'endpoints',
  identity_ldap: 'server_addr',
  identity_openid: 'config_url',
  identity_plugin: 'url',
  kms_kes: 'endpoint',
  kms_vault: 'endpoint',
  policy_opa: 'url',
  policy_plugin: 'url',
};
const BY_PLUGIN = 'a plugin decided about its rights';
const DOUBTS = [
  ['policy_plugin', 'MINIO_POLICY_PLUGIN_URL', BY_PLUGIN],
  ['policy_opa', 'MINIO_POLICY_OPA_URL', BY_PLUGIN],
  ['policy_opa', 'MINIO_IAM_OPA_URL', BY_PLUGIN],
  ['etcd', 'MINIO_ETCD_ENDPOINTS', 'MinIO took its users from etcd, and not from the drives'],
] as const;

const isOff = (value = ''): boolean => /^(off|false|disabled|no|f|0)$/i.test(value.trim());

/** As at MinIO, a variable overrides what is stored. */
export async function readServerSettings(
  source: Source,
  options: {
    readonly secrets: MinioSecrets;
    readonly variables: Variables;
    readonly report: Report;
  },
): Promise<ServerSettings> {
  const { secrets, variables, report } = options;
  const read = await readSystemJson(source, 'config/config.json', secrets)
    .then(targetsOf)
    .catch(asUnreadable);
  const isUnknown = read instanceof Error;
  if (isUnknown) report({ kind: 'left-out', subject: "MinIO's settings", text: read.message });
  const targets = isUnknown ? [] : read;
  for (const target of targets) reportTarget(target, report);
  const of = (subsystem: string) => targets.filter((one) => one.subsystem === subsystem);
  const api = of('api')[0]?.values;
  const root = variables['MINIO_API_ROOT_ACCESS'] || api?.get('root_access');
  const origins = api?.get('cors_allow_origin');
  const doubt = DOUBTS.find(([subsystem, name]) => variables[name] || of(subsystem).length > 0);
  const ifUnset = isUnknown ? 'unknown' : 'on';
  return {
    webhooks: of('notify_webhook').flatMap(({ name, values }) => {
      const url = values.get('endpoint');
      const token = values.get('auth_token');
      return url ? [{ name, url, ...(token && { token }) }] : [];
    }),
    providers: of('identity_openid').flatMap((one) => providerOf(one, variables, report) ?? []),
    rootAccess: root === undefined ? ifUnset : root.trim() === 'on' ? 'on' : 'off',
    storedOrigins: origins?.split(',').includes('*') ? undefined : origins,
    doubt: isUnknown ? "MinIO's settings are unreadable, and may have limited it" : doubt?.[2],
  };
}

function providerOf(
  { name, values }: Target,
  variables: Variables,
  report: Report,
): Provider | undefined {
  const subject = `the setting identity_openid${name === '_' ? '' : `:${name}`}`;
  const variable = (key: string) => variables[providerVariable(name, key)];
  if (variable('config_url')) {
    report({
      kind: 'note',
      subject,
      text: 'the variables replace it as a whole, so they must have all its values',
    });
    return undefined;
  }
  try {
    const from = { origin: 'import', consoleUrl: variables['MINIO_BROWSER_REDIRECT_URL'] } as const;
    return providerOfMinio(name, (key) => variable(key) || values.get(key), from);
  } catch (error) {
    if (!isStoreError(error)) throw error;
    report({ kind: 'left-out', subject, text: error.message });
    return undefined;
  }
}

/** The settings are lists of keys and values, by subsystem and target. */
function targetsOf(settings: Fields = {}): Target[] {
  if ('version' in settings) throw unreadable('they have the format of releases before 2020');
  return Object.entries(settings).flatMap(([subsystem, targets]) =>
    Object.entries(fieldsOf(targets ?? {}, subsystem)).flatMap(([name, list]) => {
      const pairs = listOf(list, subsystem)
        .map((one) => fieldsOf(one, subsystem))
        .map(({ key, value }) => [textOf(key), textOf(value)] as const);
      const values = new Map(pairs.filter(([, value]) => value !== ''));
      const address = ADDRESSES[subsystem];
      const isIdle = isOff(values.get('enable')) || (address !== undefined && !values.has(address));
      return isIdle ? [] : [{ subsystem, name, values }];
    }),
  );
}

function reportTarget({ subsystem, name, values }: Target, report: Report): void {
  const subject = `the setting ${subsystem}${name === '_' ? '' : `:${name}`}`;
  const lacking: string[] = [];
  for (const [key, value] of values) {
    const setting = `${subsystem} ${key}`;
    const isCovered = [...KEPT, ...HARMLESS].some((one) => one.test(setting));
    if (isCovered || DEFAULTS[setting] === value) continue;
    const text = NOTES[setting];
    if (text === undefined) lacking.push(key);
    else report({ kind: 'note', subject: `${subject} ${key}`, text });
  }
  if (lacking.length === 0) return;
  const text = `this store has nothing in the place of its ${lacking.join(', ')}`;
  report({ kind: 'left-out', subject, text });
}
