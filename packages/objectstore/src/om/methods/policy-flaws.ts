/** Finds the stored statements that do something else than they say, for `status`. */
import type { Runtime } from 'kontiki';
import { pacer } from '../../common/time.js';
import { textKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { type Flaw, flawsOf, unknownUsersText, usersOf } from '../../model/access/flaws.js';
import { limitsKey } from '../../model/access/identities.js';
import { minioFlawsOf } from '../../model/access/minio-policy.js';
import { parsePolicy } from '../../model/access/policy.js';
import { isProviderUser } from '../../model/access/providers.js';
import { S3_VOLUME } from '../../model/namespace.js';
import type { PolicyFlaw, ProtectionQueries } from '../../rpc/api/protection-api.js';
import type { ResultOf } from '../../rpc/control/service.js';
import { revisionOf } from '../state/buckets.js';
import { countersOf } from '../state/counters.js';
import { allKeys, storedPolicies } from '../state/identities.js';
import { hasProviders } from '../state/sign-ins.js';
import { ACCESS_KEYS, BUCKETS } from '../state/tables.js';
import { fields, type SomeQueries } from './method-types.js';

const MAX_FLAWS = 20;
/** A bucket that is deleted and one that is created leave the counters as they were. */
const MAX_AGE_MS = 60_000;

export function policyQueries(runtime: Runtime): SomeQueries<'findPolicyFlaws'> {
  let latest:
    | { stamp: string; atMs: number; found: ResultOf<ProtectionQueries, 'findPolicyFlaws'> }
    | undefined;
  return {
    findPolicyFlaws: {
      parse: fields({}),
      async run(reader) {
        // The search reads every bucket and access key, so it is repeated only after a change.
        const { buckets, accessKeys, accessKeysEver } = countersOf(reader);
        const stamp = [revisionOf(reader), buckets, accessKeys, accessKeysEver].join();
        const atMs = runtime.clock.nowMs();
        if (latest?.stamp !== stamp || atMs - latest.atMs > MAX_AGE_MS) {
          const items = await findFlaws(reader, runtime);
          const unboundKeys = await findUnboundKeys(reader);
          latest = {
            stamp,
            atMs,
            found: { items, unboundKeys, hasProviders: hasProviders(reader) },
          };
        }
        return latest.found;
      },
    },
  };
}

const reported = (flaws: readonly Flaw[]): string[] =>
  flaws.flatMap(({ severity, text }) => (severity === 'note' ? [] : [text]));

const reportedFlaws = (text: string, bucket?: string): string[] =>
  reported(flawsOf(parsePolicy(text, bucket), bucket));

async function findFlaws(reader: Reader, runtime: Runtime): Promise<PolicyFlaw[]> {
  const pace = pacer(runtime);
  const items: PolicyFlaw[] = [];
  const keys = await allKeys(reader);
  for (const { id, policy, limitPolicy } of keys) {
    if ((policy ?? limitPolicy) === undefined || items.length >= MAX_FLAWS) continue;
    const texts = limitPolicy ? reported(minioFlawsOf(limitPolicy)) : reportedFlaws(policy ?? '');
    const holder = { accessKeyId: id, ...(limitPolicy && { isServiceAccount: true }) };
    items.push(...texts.map((text) => ({ ...holder, text })));
    await pace();
  }
  for (const { name: policyName, text: policy } of await storedPolicies(reader)) {
    if (items.length >= MAX_FLAWS) break;
    items.push(...reported(minioFlawsOf(policy)).map((text) => ({ policyName, text })));
    await pace();
  }
  const users = new Set(keys.map(({ user }) => user));
  const cursor = reader.scan(BUCKETS);
  while (items.length < MAX_FLAWS) {
    const [, row] = (await cursor.next()) ?? [];
    if (row === undefined) break;
    const { volume, name, owner, policy } = row;
    if (policy === undefined) continue;
    const texts = reportedFlaws(policy, name);
    const unknown = usersOf(parsePolicy(policy, name)).filter(
      (user) => user !== owner && !users.has(user) && !isProviderUser(user),
    );
    if (unknown.length > 0) texts.push(unknownUsersText(unknown));
    const bucket = volume === S3_VOLUME ? name : `/${volume}/${name}`;
    items.push(...texts.map((text) => ({ bucket, text })));
    await pace();
  }
  return items.slice(0, MAX_FLAWS);
}

/** The keys from before their user had policies, or from before level 4. */
async function findUnboundKeys(reader: Reader): Promise<{ id: string; user: string }[]> {
  return (await allKeys(reader))
    .filter((key) => !key.parentId && limitsKey(reader.get(ACCESS_KEYS, textKey(key.user)), key))
    .slice(0, MAX_FLAWS)
    .map(({ id, user }) => ({ id, user }));
}
