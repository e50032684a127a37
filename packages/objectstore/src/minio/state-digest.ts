/** A short description of all that an import has read, to find out whether MinIO has changed it. */
import { hash } from 'node:crypto';
import { readSystemFile, type Source } from './drives/source.js';
import type { Inventory } from './inventory.js';

export interface StateDigest {
  /** Of the identities, and of the server's settings that limit them. */
  readonly access: string;
  /** Of the objects and the settings of each bucket. */
  readonly buckets: readonly (readonly [name: string, digest: string])[];
  /** The buckets whose objects it has not read. */
  readonly deferred?: readonly string[] | undefined;
}

/** MinIO writes the lists of a policy in any order. */
function digest(value: unknown): string {
  const sorted = (name: string, one: unknown): unknown => {
    if (/^(policy|limitPolicy)$/.test(name) && typeof one === 'string' && one !== '') {
      return JSON.parse(one);
    }
    return Array.isArray(one) ? one.map(digest).sort() : one;
  };
  return hash('md5', JSON.stringify(value, sorted));
}

export function digestOf({
  source,
  identities,
  server,
  buckets,
  deferred,
}: Inventory): StateDigest {
  const policies = [...identities.policies].map(([name, policy]) => ({ name, policy }));
  return {
    access: digest({ id: source.id, ...identities, policies, server }),
    buckets: buckets.map(({ name, fingerprint, settings }) => [
      name,
      digest({ fingerprint, settings }),
    ]),
    deferred: deferred.map(({ name }) => name),
  };
}

/** MinIO deletes the settings with a bucket. Whoever frees its space removes only the folder. */
export const hasSettingsOf = async (source: Source, bucket: string): Promise<boolean> =>
  (await readSystemFile(source, `buckets/${bucket}/.metadata.bin`)) !== undefined;

export interface Differences {
  /** Such as `the bucket photos`. */
  readonly changes: string[];
  /** The buckets that the digest does not describe. */
  readonly unknown: string[];
  /** The buckets whose folders somebody else than MinIO has removed. */
  readonly freed: string[];
}

export async function changesSince(
  before: StateDigest,
  inventory: Inventory,
): Promise<Differences> {
  const now = digestOf(inventory);
  const { deferred = [] } = before;
  const former = new Map(before.buckets);
  const present = new Map(now.buckets);
  const changes = now.access === before.access ? [] : ['its users or settings'];
  const found: Differences = { changes, unknown: [], freed: [] };
  for (const name of new Set([...former.keys(), ...deferred, ...present.keys()])) {
    if (!present.has(name) && (await hasSettingsOf(inventory.source, name))) found.freed.push(name);
    else if (deferred.includes(name)) found.unknown.push(name);
    else if (former.get(name) !== present.get(name)) changes.push(`the bucket ${name}`);
  }
  return found;
}
