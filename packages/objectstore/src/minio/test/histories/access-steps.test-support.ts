/** The random requests of a history that change identities and policies. */
import type { SeededRandom } from 'kontiki/testing';
import { ROOT } from '../content.test-support.js';
import { BUCKETS, type Scene, type Steps } from './object-steps.test-support.js';

const USERS = ['alice', 'bob'] as const;
const ACCOUNTS = ['app-one', 'app-two'] as const;
const GROUPS = ['staff', 'guests'] as const;
const POLICIES = ['first', 'second'] as const;
export const KEY_IDS = [...USERS, ...ACCOUNTS];

const ACTIONS = `* Get* Put* List* GetObject GetObjectVersion PutObject DeleteObject
  DeleteObjectVersion ListBucket ListBucketVersions GetObjectTagging PutObjectTagging
  GetBucketPolicy PutBucketTagging`.split(/\s+/);
const CONDITIONS = [
  { IpAddress: { 'aws:SourceIp': '127.0.0.0/8' } },
  { NotIpAddress: { 'aws:SourceIp': '127.0.0.0/8' } },
  { Bool: { 'aws:SecureTransport': 'false' } },
  { StringEquals: { 'aws:username': 'alice' } },
  { StringNotEquals: { 'aws:username': 'alice' } },
  { StringNotLike: { 'aws:Referer': 'https://app.example/*' } },
];

/** With `bucket`, it is the policy of that. */
function policyOf(random: SeededRandom, bucket?: string): string {
  const some = <Item>(most: number, make: (at: number) => Item): Item[] =>
    Array.from({ length: 1 + random.below(most) }, (_, at) => make(at));
  const resource = (): string =>
    (bucket ?? random.pick([...BUCKETS, '*', '*o*'])) + random.pick(['', '/*', '/*', '/in/*']);
  const Statement = some(4, (at) => ({
    Effect: at > 0 && random.chance(40) ? 'Deny' : 'Allow',
    ...(bucket && { Principal: { AWS: [random.chance(85) ? '*' : 'alice'] } }),
    Action: some(3, () => `s3:${random.pick(ACTIONS)}`),
    Resource: some(4, () => `arn:aws:s3:::${resource()}`),
    ...(random.chance(20) && { Condition: random.pick(CONDITIONS) }),
  }));
  return JSON.stringify({ Version: '2012-10-17', Statement });
}

/** `policy.json` is a new random policy. */
function admin({ random, judge }: Scene, command: string): Promise<string> {
  const script = `echo "$POLICY" >policy.json; mc admin ${command}`;
  return judge.shell.sh(script, { POLICY: policyOf(random) });
}

export async function addIdentities(scene: Scene): Promise<void> {
  for (const [at, user] of USERS.entries()) {
    await admin(scene, `user add old ${user} ${user}-secret`);
    await admin(scene, `policy create old ${POLICIES[at]} policy.json`);
    await admin(scene, `policy attach old ${POLICIES[at]} --user ${user}`);
    await admin(scene, `group add old ${GROUPS[at]} ${user}`);
  }
}

function changeIdentity(scene: Scene): Promise<string> {
  const { random } = scene;
  const [user, group, account] = [USERS, GROUPS, ACCOUNTS].map((all) => random.pick<string>(all));
  const policy = random.pick([...POLICIES, 'readwrite', 'readonly', 'writeonly']);
  const change = random.pick(['enable', 'disable', 'disable', 'rm']);
  const keys = `--access-key ${account} --secret-key ${account}-secret`;
  const command = random.pick([
    `user add old ${user} ${user}-secret`,
    random.pick([`user ${change} old ${user}`, `user svcacct ${change} old ${account}`]),
    `group ${change} old ${group}`,
    `group ${random.pick(['add', 'rm'])} old ${group} ${user}`,
    `policy create old ${policy} policy.json`,
    `policy ${random.pick(['attach', 'detach'])} old ${policy} --user ${user}`,
    `policy attach old ${policy} --group ${group}`,
    `user svcacct add old ${user} ${keys}`,
    `user svcacct add old ${random.pick([user, ROOT.id])} ${keys} --policy policy.json`,
    `user svcacct edit old ${account} --policy policy.json`,
  ]);
  return admin(scene, command);
}

function publish({ random, s3 }: Scene) {
  const Bucket = random.pick(BUCKETS);
  if (random.chance(15)) return s3.deleteBucketPolicy({ Bucket });
  return s3.putBucketPolicy({ Bucket, Policy: policyOf(random, Bucket) });
}

export const ACCESS_STEPS: Steps = { identity: [10, changeIdentity], publish: [3, publish] };
