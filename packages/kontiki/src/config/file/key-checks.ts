import { editDistance } from '../../common/edit-distance.js';
import { isKeyName, KEY_NAMES, type KeyName, nearestKey } from '../registry.js';
import { excerpt, refusal, type Setting, type Warnings } from './setting.js';

const ACCESS_KEYS = KEY_NAMES.filter(isAccessKey);
const OWN_PREFIX = /^(raft|kontiki)\./;
/** What scripts for Ratis' shell pass to the Java process, and which needs no warning. */
const JVM_PROPERTY = /^(java|jdk|sun|user|file|log4j2?|ratis\.shell|org\.slf4j|io\.netty)\./;

export const USE_TLS_OPTIONS =
  'TLS is set up by --tls-ca, --tls-cert and --tls-key, or by the option `tls` in a program';

export function isAccessKey(key: string): boolean {
  return key.startsWith('kontiki.access.');
}

export function hasOwnPrefix(key: string): boolean {
  return OWN_PREFIX.test(key);
}

/** Letters and digits alone: what remains of a key in any case, quoting and word separation. */
export function skeletonOf(key: string): string {
  const plain = key.normalize('NFKC').toLowerCase();
  return plain.replace(/[^a-z0-9]/g, '');
}

let skeletons: readonly (readonly [string, KeyName])[] | undefined;

function keySkeletons(): readonly (readonly [string, KeyName])[] {
  skeletons ??= KEY_NAMES.map((key) => [skeletonOf(key), key] as const);
  return skeletons;
}

/** The known key that differs from `name` only in case and punctuation. */
export function keyWrittenAs(name: string): KeyName | undefined {
  const skeleton = skeletonOf(name);
  return keySkeletons().find(([known]) => known === skeleton)?.[1];
}

/** The known key that was probably meant: with another prefix, with none, or misspelled. */
function intendedKey(name: string): string | undefined {
  const skeleton = skeletonOf(name);
  const prefixed = keySkeletons().find(([known]) => skeleton.endsWith(known))?.[1];
  const shortened = name.includes('.')
    ? KEY_NAMES.filter((key) => key.endsWith(`.${name}`))
    : undefined;
  return prefixed ?? (shortened?.length === 1 ? shortened[0] : nearestKey(name));
}

/**
 * The access rule that an unknown key stands for beyond doubt. A key under another prefix does not
 * count, however similar: it may be the application's own.
 */
function intendedAccessKey(name: string): string | undefined {
  const skeleton = skeletonOf(excerpt(name));
  const own = skeleton.includes('kontiki')
    ? skeleton.slice(skeleton.indexOf('kontiki') + 'kontiki'.length)
    : skeleton.replace(/^raft(server)?/, '');
  const distanceTo = (key: string) => editDistance(own, skeletonOf(key.replace('kontiki.', '')));
  const [nearest = ''] = [...ACCESS_KEYS].sort((a, b) => distanceTo(a) - distanceTo(b));
  const isMeant = skeleton.includes('kontiki')
    ? own.startsWith('access') || distanceTo(nearest) <= 3
    : distanceTo(nearest) === 0;
  return isMeant ? nearest : undefined;
}

/** Whether an unknown key is an attempt to turn on Kontiki's TLS. */
function asksForTls({ key, value }: Setting): boolean {
  const words = key.replace(/^-D/, '').replace(/([a-z])([A-Z])/g, '$1.$2');
  const parts = words.toLowerCase().match(/[a-z0-9]+/g) ?? [];
  const isTls = (part: string) => /^(m?tls|ssl)$/.test(part);
  // `tls-ca` and its siblings are the options of the command.
  const isOurs = /^(raft|kontiki)$/.test(parts[0] ?? '') || /^-*tls-/.test(key);
  return isOurs && parts.some(isTls) && !/^(false|f|no|off|0|)$/i.test(value.trim());
}

/** Refuses an unknown key that was meant to restrict access or to turn on TLS. */
export function refuseIgnoredProtection(setting: Setting): void {
  const { key } = setting;
  if (isKeyName(key)) return;
  const access = intendedAccessKey(key);
  const reason =
    access !== undefined
      ? `unknown key ${excerpt(key)} would leave access unrestricted; did you mean ${access}?`
      : asksForTls(setting)
        ? `${excerpt(key)} would not turn on TLS; remove it: ${USE_TLS_OPTIONS}`
        : undefined;
  if (reason !== undefined) throw refusal(setting, reason);
}

/** Warns of a key outside `raft.` and `kontiki.`, which only an application can read. */
export function warnOfForeignKey(setting: Setting, warnings: Warnings): void {
  const { key, line } = setting;
  if (line === undefined && JVM_PROPERTY.test(key)) return;
  const intended = intendedKey(key);
  const advice =
    intended !== undefined
      ? `; did you mean ${intended}?`
      : /tls|ssl/i.test(key)
        ? `; ${USE_TLS_OPTIONS}`
        : ': Kontiki does not read it';
  warnings.add(setting, `unknown key ${key === '' ? '""' : excerpt(key)}${advice}`);
}
