/** A short description of all that an import has read, to find out whether MinIO has changed it. */
import { hash } from 'node:crypto';
import { readSystemFile } from './drives/source.js';
import type { Inventory } from './inventory.js';

export interface StateDigest {
  /** Of the identities, and of the server's settings that limit them. */
  readonly access: string;
  /** Of the objects and the settings of each bucket. */
  readonly buckets: readonly (readonly [name: string, digest: string])[];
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

export function digestOf({ source, identities, server, buckets }: Inventory): StateDigest {
  const policies = [...identities.policies].map(([name, policy]) => ({ name, policy }));
  return {
    access: digest({ id: source.id, ...identities, policies, server }),
    buckets: buckets.map(({ name, fingerprint, settings }) => [
      name,
      digest({ fingerprint, settings }),
    ]),
  };
}

/** Names what differs, such as `the bucket photos`. */
export async function changesSince(before: StateDigest, inventory: Inventory): Promise<string[]> {
  const now = digestOf(inventory);
  const former = new Map(before.buckets);
  const present = new Map(now.buckets);
  const changes = now.access === before.access ? [] : ['its users or settings'];
  for (const name of new Set([...former.keys(), ...present.keys()])) {
    if (former.get(name) === present.get(name)) continue;
    // MinIO deletes the settings with a bucket. Whoever frees its space removes only the folder.
    const path = `buckets/${name}/.metadata.bin`;
    const isFreed = !present.has(name) && (await readSystemFile(inventory.source, path));
    if (!isFreed) changes.push(`the bucket ${name}`);
  }
  return changes;
}
