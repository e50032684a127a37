/** Every document and the declared file, with each of their elements empty or missing. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { Declarations } from '../../../client/access/declarations.js';
import { isStoreError } from '../../../model/errors.js';
import * as documents from '../../xml/documents.js';
import { type TestStore, versioning, x } from '../store.test-support.js';

/** The document with one element emptied or left out, and what was done. */
function* omissionsOf(document: string): Generator<readonly [what: string, document: string]> {
  const open: { name: string; start: number; content: number }[] = [];
  for (const { 0: tag, 1: slash, 2: name = '', index } of document.matchAll(/<(\/?)(\w+)>/g)) {
    if (slash === '') {
      open.push({ name, start: index, content: index + tag.length });
      continue;
    }
    const { start, content } = open.pop()!;
    const path = [...open.slice(1).map((one) => one.name), name].join('/');
    yield [`empty ${path}`, document.slice(0, content) + document.slice(index)];
    yield [`no ${path}`, document.slice(0, start) + document.slice(index + tag.length)];
  }
}

interface Sample {
  /** Below the bucket. */
  readonly target: string;
  readonly document: string;
  /** The omissions that are accepted and change the setting. Amazon gives each that meaning. */
  readonly meant?: readonly string[];
}

const TAG = x('Tag', x('Key', 'keep'), x('Value', 'true'));
const SWITCHES = [
  'BlockPublicAcls',
  'IgnorePublicAcls',
  'BlockPublicPolicy',
  'RestrictPublicBuckets',
];
const both = (path: string): string[] => [`empty ${path}`, `no ${path}`];

/** By the name under which `documents.ts` exports the type. Null if it holds no setting. */
const SAMPLES: Readonly<Record<string, Sample | null>> = {
  BUCKET_CONFIGURATION: null,
  COMPLETION: null,
  DELETE: null,
  OBJECT_LOCK: {
    target: '?object-lock',
    document: x(
      'ObjectLockConfiguration',
      x('ObjectLockEnabled', 'Enabled'),
      x('Rule', x('DefaultRetention', x('Mode', 'COMPLIANCE'), x('Days', 30))),
    ),
    meant: ['no Rule'],
  },
  RETENTION: {
    target: '/k?retention',
    document: x('Retention', x('Mode', 'GOVERNANCE'), x('RetainUntilDate', '2999-01-01T00:00:00Z')),
  },
  LEGAL_HOLD: { target: '/k?legal-hold', document: x('LegalHold', x('Status', 'ON')) },
  VERSIONING: { target: '?versioning', document: versioning('Enabled') },
  ENCRYPTION: {
    target: '?encryption',
    document: x(
      'ServerSideEncryptionConfiguration',
      x(
        'Rule',
        x(
          'ApplyServerSideEncryptionByDefault',
          x('SSEAlgorithm', 'aws:kms'),
          x('KMSMasterKeyID', 'alias/aws/s3'),
        ),
        x('BucketKeyEnabled', true),
      ),
    ),
    meant: [
      ...both('Rule/ApplyServerSideEncryptionByDefault/KMSMasterKeyID'),
      'no Rule/BucketKeyEnabled',
    ],
  },
  PUBLIC_ACCESS_BLOCK: {
    target: '?publicAccessBlock',
    document: x('PublicAccessBlockConfiguration', ...SWITCHES.map((name) => x(name, true))),
    meant: SWITCHES.map((name) => `no ${name}`),
  },
  OWNERSHIP_CONTROLS: {
    target: '?ownershipControls',
    document: x('OwnershipControls', x('Rule', x('ObjectOwnership', 'BucketOwnerEnforced'))),
  },
  ACCESS_CONTROL_POLICY: {
    target: '?acl',
    document: x(
      'AccessControlPolicy',
      x('Owner', x('ID', 'alice')),
      x('AccessControlList', x('Grant', x('Grantee', x('ID', 'bob')), x('Permission', 'READ'))),
    ),
    meant: ['no AccessControlList/Grant', 'empty AccessControlList'],
  },
  TAGGING: {
    target: '/k?tagging',
    document: x('Tagging', x('TagSet', TAG)),
    meant: ['empty TagSet/Tag/Value', 'no TagSet/Tag', ...both('TagSet'), 'empty Tagging'],
  },
  CORS: {
    target: '?cors',
    document: x(
      'CORSConfiguration',
      x('CORSRule', x('AllowedOrigin', 'https://a.test'), x('AllowedMethod', 'GET')),
    ),
  },
  LIFECYCLE: {
    target: '?lifecycle',
    document: x(
      'LifecycleConfiguration',
      x(
        'Rule',
        x('Filter', x('And', x('Prefix', 'logs/'), x('ObjectSizeGreaterThan', 9))),
        x('Status', 'Disabled'),
        x('Expiration', x('Days', 9)),
        x('NoncurrentVersionExpiration', x('NoncurrentDays', 9), x('NewerNoncurrentVersions', 9)),
      ),
    ),
    meant: [
      ...both('Rule/Filter/And/Prefix'),
      'no Rule/Filter/And/ObjectSizeGreaterThan',
      'no Rule/Filter/And',
      'empty Rule/Filter',
      'no Rule/Expiration',
      // MinIO gives this one its meaning.
      'no Rule/NoncurrentVersionExpiration/NoncurrentDays',
      'no Rule/NoncurrentVersionExpiration/NewerNoncurrentVersions',
      'no Rule/NoncurrentVersionExpiration',
    ],
  },
  NOTIFICATIONS: {
    target: '?notification',
    document: x(
      'NotificationConfiguration',
      x(
        'QueueConfiguration',
        x('Queue', 'arn:minio:sqs::kept:webhook'),
        x('Event', 's3:ObjectAcl:Put'),
      ),
    ),
    meant: ['no QueueConfiguration', 'empty NotificationConfiguration'],
  },
};

const WEBHOOK = { name: 'kept', url: 'http://127.0.0.1:1/' };
const statement = { Effect: 'Allow', Action: 's3:GetObject', Resource: 'arn:aws:s3:::declared/*' };
const DECLARED = {
  buckets: [
    {
      name: 'declared',
      owner: 'admin',
      versioning: true,
      encrypted: true,
      policy: 'locked',
      objectLock: { defaultRetention: { mode: 'COMPLIANCE', days: 30 } },
      quota: { bytes: 1000, keys: 10 },
      notifications: [{ webhook: 'kept', events: ['s3:ObjectAcl:Put'] }],
    },
  ],
  keys: [
    {
      id: 'declared-key',
      secret: 'declared-secret',
      user: 'admin',
      readOnly: true,
      buckets: ['declared'],
      policy: { Statement: statement },
    },
  ],
  policies: { locked: { Statement: { ...statement, Effect: 'Deny', Principal: '*' } } },
} as const satisfies Declarations;

/** The value with one field or item missing or empty, and what was done. */
function* variantsOf(
  value: unknown,
  path = '',
): Generator<readonly [what: string, value: unknown]> {
  if (typeof value !== 'object' || value === null) return;
  const entries = Object.entries(value);
  const rebuilt = (list: [string, unknown][]) =>
    Array.isArray(value) ? list.map(([, item]) => item) : Object.fromEntries(list);
  for (const [at, [name, item]] of entries.entries()) {
    const here = `${path}${name}`;
    yield [`no ${here}`, rebuilt(entries.toSpliced(at, 1))];
    const empties = [null, '', {}, []].map(
      (one) => [`${here}: ${JSON.stringify(one)}`, one] as const,
    );
    for (const [what, variant] of [...empties, ...variantsOf(item, `${here}.`)]) {
      yield [what, rebuilt(entries.with(at, [name, variant]))];
    }
  }
}

export function describeOmissions(store: TestStore): void {
  const { alice, client } = store;
  const { admin } = client;
  async function declaredState() {
    const found = await admin.getAccessKey('declared-key');
    const { isReadOnly, buckets, policy, isAdmin } = found!;
    return {
      bucket: await client.getBucket('declared'),
      key: { isReadOnly, buckets, policy, isAdmin },
    };
  }

  describe('protection is removed only by a request that says so', () => {
    it('S3-84: an empty or missing element changes only what it means', async (t) => {
      const types = Object.entries(documents).filter(([, type]) => 'roots' in type);
      assert.deepEqual(types.map(([name]) => name).sort(), Object.keys(SAMPLES).sort());
      await admin.putWebhook(WEBHOOK);
      t.after(() => admin.removeWebhook(WEBHOOK.name));
      const check = async ([name, sample]: [string, Sample | null]): Promise<void> => {
        if (sample === null) return;
        const b = await store.bucket({ 'x-amz-bucket-object-lock-enabled': 'true' });
        const target = b + sample.target;
        // A lifecycle rule without an ID gets a random one.
        const read = async () => (await alice.send('GET', target)).text.replace(/\w{32}/, '');
        await alice.put(`${b}/k`);
        await alice.put(target, sample.document);
        const whole = await read();
        const changing: string[] = [];
        for (const [what, body] of omissionsOf(sample.document)) {
          const { status } = await alice.send('PUT', target, { body });
          assert.ok(status < 500, `${name}, ${what}: ${status}`);
          if ((await read()) === whole) continue;
          changing.push(status < 300 ? what : `${what}, although it is refused`);
          await alice.put(target, sample.document);
        }
        assert.deepEqual(changing, sample.meant ?? [], name);
      };
      await Promise.all(Object.entries(SAMPLES).map(check));
    });

    it('an empty or missing declared field is refused, or keeps every limit', async (t) => {
      await admin.putWebhook(WEBHOOK);
      t.after(() => admin.removeWebhook(WEBHOOK.name));
      await admin.declare(DECLARED);
      const whole = await declaredState();
      const changing: string[] = [];
      for (const [what, variant] of variantsOf(DECLARED)) {
        await admin.declare(variant as Declarations).catch((error) => {
          assert.ok(isStoreError(error, 'InvalidArgument'), `${what}: ${error}`);
        });
        if (isDeepStrictEqual(await declaredState(), whole)) continue;
        changing.push(what);
        await admin.declare(DECLARED);
      }
      assert.deepEqual(changing, ['buckets.0.notifications: []', 'no buckets.0.notifications.0']);
    });

    it('a declaration removes a limit by a word, and warns of one that it leaves out', async () => {
      const [{ notifications: _rules, ...bucket }] = DECLARED.buckets;
      await admin.declare({ ...DECLARED, buckets: [bucket] });
      const { id, secret, user } = DECLARED.keys[0];
      const warnings: string[] = [];
      const onWarning = (text: string) => void warnings.push(text);
      assert.deepEqual(await admin.declare({ keys: [{ id, secret, user }] }, { onWarning }), []);
      assert.match(`${warnings}`, /`readOnly: false` and `buckets: all` and `policy: false`$/);
      await admin.declare({
        keys: [{ id, secret, user, readOnly: false, buckets: 'all', policy: false }],
        buckets: [
          { name: 'declared', objectLock: { defaultRetention: false }, quota: { keys: false } },
        ],
      });
      const after = await declaredState();
      assert.deepEqual(
        [after.bucket.objectLock, after.bucket.quota, Object.values(after.key).filter(Boolean)],
        [{}, { bytes: 1000 }, []],
      );
    });

    it('a declared retention names what its period lacks', async () => {
      for (const period of [{}, { days: 1, years: 1 }]) {
        const objectLock = { defaultRetention: { mode: 'GOVERNANCE', ...period } } as const;
        await assert.rejects(
          admin.declare({ buckets: [{ name: 'timeless', objectLock }] }),
          /defaultRetention.* must have either days or years/,
        );
      }
    });
  });
}
