/** What stays, and what is said, when a key, a webhook or a policy is given a second time. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { checkDeclarations, type Declarations } from '../../client/access/declarations.js';
import { keyPolicy } from '../../model/access/policies.test-support.js';
import { reservePorts } from '../ports.js';
import { startNode } from '../store-node.js';

const directory = await mkdtemp(join(tmpdir(), 'kontiki-replacing-'));
const ports = await reservePorts();
const masterKeys = [randomBytes(32).toString('hex')];
const node = await startNode({ directory, port: ports.port, s3: { port: 0 }, masterKeys });
const { admin } = node.client;
after(async () => {
  await node[Symbol.asyncDispose]();
  await Promise.all([rm(directory, { recursive: true }), ports.release()]);
});

async function warningsOf(declarations: Declarations): Promise<string> {
  const warnings: string[] = [];
  await admin.declare(declarations, { onWarning: (text) => void warnings.push(text) });
  return warnings.join('\n');
}

test('a replaced key keeps the limits that are left out, until a word removes them', async () => {
  const warnings: string[] = [];
  const onWarning = (text: string): void => void warnings.push(text);
  const key = { user: 'ann', id: 'limited', replace: true, onWarning };
  const stored = async () => {
    const { isReadOnly, buckets, policy } = await admin.getAccessKey(key.id);
    return [isReadOnly, buckets, policy !== undefined];
  };
  await admin.createAccessKey({ ...key, isReadOnly: true, buckets: ['one'], policy: 'readonly' });
  await admin.createAccessKey(key);
  assert.deepEqual(await stored(), [true, ['one'], true]);
  assert.match(`${warnings.splice(0)}`, /`--no-read-only` and `--all-buckets` and `--no-policy`$/);
  const removals = { isReadOnly: false, buckets: 'all', policy: false } as const;
  await admin.createAccessKey({ ...key, ...removals, user: 'bob' });
  assert.deepEqual(await stored(), [undefined, undefined, false]);
  assert.match(`${warnings}`, /^the key limited has moved from the user ann to the user bob/);
});

test('a webhook keeps a token that is left out, but takes it to no other server', async (t) => {
  const receiver = createServer((_request, response) => response.end()).listen(0, '127.0.0.1');
  t.after(() => receiver.close().closeAllConnections());
  await once(receiver, 'listening');
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  const put = (more: object) => warningsOf({ webhooks: [{ name: 'hook', url, ...more }] });
  const hasToken = async () => (await admin.listWebhooks())[0]?.hasToken;
  assert.equal(await put({ token: 'hush', maxBacklog: 5, dropsWhenFull: true }), '');
  assert.match(
    await put({ url: `${url}2` }),
    /keeps its token.*\n.*limit of 5.*\n.*no longer drops/,
  );
  const notifications = [{ webhook: 'hook', events: ['s3:ObjectCreated:*'] }];
  await admin.declare({ buckets: [{ name: 'sending', notifications }] });
  const posted = once(receiver, 'request');
  await node.client.put('sending', 'k', 'text');
  assert.equal((await posted)[0].headers.authorization, 'Bearer hush');
  assert.deepEqual([await put({ token: false }), await hasToken()], ['', undefined]);
  assert.deepEqual([await put({ token: 'hush' }), await hasToken()], ['', true]);
  assert.match(
    await put({ url: url.replace('http', 'https') }),
    /lost its token, .* another server/,
  );
  assert.equal(await hasToken(), undefined);
});

test('a declaration warns of a former policy, a new user and an unknown owner', async () => {
  const policies = (Action: string) => ({ own: JSON.parse(keyPolicy({ Action })) });
  const keys = ['k1', 'k2'].map((id) => ({ id, secret: 'secret', user: 'cy', policy: 'own' }));
  const buckets = [{ name: 'owned', owner: 'cy' }];
  assert.equal(await warningsOf({ policies: policies('s3:PutObject'), keys, buckets }), '');
  assert.match(
    await warningsOf({ policies: policies('s3:GetObject'), keys: keys.slice(0, 1) }),
    /^the key k2 keeps the policy .* `policy: own`$/,
  );
  assert.match(
    await warningsOf({ keys: [{ id: 'k2', secret: 'secret', policy: false }] }),
    /^the key k2 has moved from the user cy to the user k2/,
  );
  assert.match(
    await warningsOf({ buckets: [{ name: 'mistyped', owner: 'alcie' }] }),
    /^the bucket mistyped belongs to alcie, whom no access key has/,
  );
});

test('a declaration of the wrong shape is refused with what to write', () => {
  const bucket = (settings: object) => ({ buckets: [{ name: 'one', ...settings }] });
  for (const [declarations, next] of [
    [{ webhooks: null }, /write \[\] or leave it out/],
    [{ policies: null }, /or be left out/],
    [{ buckets: ['one'] }, /such as \{ name: /],
    [{ buckets: [{}] }, /"buckets.0.name" is required/],
    [bucket({ objectLock: true }), /such as \{\} or \{ defaultRetention/],
    [bucket({ quota: 5 }), /such as \{ bytes/],
    [bucket({ policy: false }), /policy remove/],
    [bucket({ policy: 'private' }), /policy remove/],
    [{ keys: [{ id: 'a', secret: 'b', policy: 'consoleAdmin' }] }, /admin: true/],
  ] as const) {
    assert.throws(() => checkDeclarations(declarations as Declarations), next);
  }
});
