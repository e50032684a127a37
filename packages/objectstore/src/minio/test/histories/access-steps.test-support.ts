/** The random requests of a history that change identities and policies. */
import type { SeededRandom } from 'kontiki/testing';
import { ROOT } from '../content.test-support.js';
import { BUCKETS, type Scene, type Steps } from './object-steps.test-support.js';
import { sealed } from './requests.test-support.js';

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

type Call = readonly [line: string, body?: string | Buffer];

const addUser = (user: string): Call => [
  `PUT add-user?accessKey=${user}`,
  sealed({ secretKey: `${user}-secret`, status: 'enabled' }),
];

const changeGroup = (group: string, members: string[], isRemove: boolean): Call => [
  'PUT update-group-members',
  JSON.stringify({ group, members, isRemove }),
];

export async function addIdentities({ random, judge }: Scene): Promise<void> {
  for (const [at, user] of USERS.entries()) {
    const attachment = `policyName=${POLICIES[at]}&userOrGroup=${user}&isGroup=false`;
    await judge.admin(...addUser(user));
    await judge.admin(`PUT add-canned-policy?name=${POLICIES[at]}`, policyOf(random));
    await judge.admin(`PUT set-user-or-group-policy?${attachment}`);
    await judge.admin(...changeGroup(GROUPS[at]!, [user], false));
  }
}

function changeIdentity({ random, judge }: Scene): Promise<void> {
  const [user, group] = [random.pick(USERS), random.pick(GROUPS)];
  const accessKey = random.pick(ACCOUNTS);
  const name = random.pick([...POLICIES, 'readwrite', 'readonly', 'writeonly']);
  const status = random.pick(['enabled', 'disabled', 'disabled', 'removed']);
  const policy = JSON.parse(policyOf(random));
  const attach = (verb: string, to: object): Call => [
    `POST idp/builtin/policy/${verb}`,
    sealed({ policies: [name], ...to }),
  ];
  const addAccount = (fields: object): Call => [
    'PUT add-service-account',
    sealed({ accessKey, secretKey: `${accessKey}-secret`, ...fields }),
  ];
  const editAccount = (fields: object): Call => [
    `POST update-service-account?accessKey=${accessKey}`,
    sealed(fields),
  ];
  const changeUser = (): Call =>
    status === 'removed'
      ? [`DELETE remove-user?accessKey=${user}`]
      : [`PUT set-user-status?accessKey=${user}&status=${status}`];
  const changeAccount = (): Call =>
    status === 'removed'
      ? [`DELETE delete-service-account?accessKey=${accessKey}`]
      : editAccount({ newStatus: status === 'enabled' ? 'on' : 'off' });
  const call = random.pick<() => Call>([
    () => addUser(user),
    random.pick([changeUser, changeAccount]),
    () =>
      status === 'removed'
        ? changeGroup(group, [], true)
        : [`PUT set-group-status?group=${group}&status=${status}`],
    () => changeGroup(group, [user], random.chance(50)),
    () => [`PUT add-canned-policy?name=${name}`, JSON.stringify(policy)],
    () => attach(random.pick(['attach', 'detach']), { user }),
    () => attach('attach', { group }),
    () => addAccount({ targetUser: user }),
    () => addAccount({ targetUser: random.pick([user, ROOT.id]), policy }),
    () => editAccount({ newPolicy: policy }),
  ]);
  return judge.admin(...call());
}

function publish({ random, s3 }: Scene) {
  const Bucket = random.pick(BUCKETS);
  if (random.chance(15)) return s3.deleteBucketPolicy({ Bucket });
  return s3.putBucketPolicy({ Bucket, Policy: policyOf(random, Bucket) });
}

export const ACCESS_STEPS: Steps = { identity: [10, changeIdentity], publish: [3, publish] };
