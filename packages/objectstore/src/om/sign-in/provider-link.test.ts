import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProviderLink } from './provider-link.js';

function linkTo(jwks_uri) {
  const world = { nowMs: 0, fetches: 0, isUp: true };
  const send = ({ url }) => {
    if (url !== jwks_uri) world.fetches++;
    return Response.json({ issuer: 'i', jwks_uri, keys: [] }, { status: world.isUp ? 200 : 503 });
  };
  const link = new ProviderLink(
    { name: 'p', configUrl: 'https://p.example' },
    { io: { send }, clock: { nowMs: () => world.nowMs } },
  );
  return { world, link };
}

test('keys are fetched every ten minutes, unknown ones every 30 s, and last a day', async () => {
  const { world, link } = linkTo('https://p.example/keys');
  const at = async (nowMs, method) => {
    Object.assign(world, { nowMs, fetches: 0 });
    await Promise.all([link[method](), link[method]()]);
    return world.fetches;
  };
  for (const [nowMs, method, fetches] of [
    [0, 'discover', 1],
    [1, 'discoverAgain', 1],
    [30_000, 'discoverAgain', 0],
    [30_001, 'discoverAgain', 1],
    [630_000, 'refreshIfDue', 0],
    [630_001, 'refreshIfDue', 1],
  ]) {
    assert.equal(await at(nowMs, method), fetches, `${method} at ${nowMs}`);
  }
  world.isUp = false;
  assert.equal(await at(630_000 + 86_400_000, 'discoverAgain'), 1);
  await assert.rejects(at(630_001 + 86_400_000, 'discover'), /cannot get the keys/);
});

test('a provider with TLS cannot name keys without', async () => {
  const { link } = linkTo('http://p.example/keys');
  await link.refreshIfDue();
  assert.deepEqual(
    [link.cached, link.failure],
    [undefined, 'http://p.example/keys: it is no https: URL'],
  );
});

test('the token of bearerFile goes only to the origins that the settings name', async () => {
  const fetchesOf = async (more, ownStatus) => {
    const seen = [];
    const send = ({ url, headers }) => {
      seen.push(`${url} ${headers.authorization}`);
      const status = url === 'https://p.example/keys' ? ownStatus : 200;
      return Response.json(
        { issuer: 'i', jwks_uri: 'https://q.example/keys', keys: [] },
        { status },
      );
    };
    const provider = { name: 'p', configUrl: 'https://p.example/c', bearerFile: 'f', ...more };
    const io = { send, readFile: () => 't' };
    await new ProviderLink(provider, { io, clock: { nowMs: () => 0 } }).discover();
    return seen.slice(1);
  };
  const own = 'https://p.example/keys Bearer t';
  assert.deepEqual(await fetchesOf({}, 200), [own]);
  assert.deepEqual(await fetchesOf({}, 404), [own, 'https://q.example/keys undefined']);
  assert.deepEqual(await fetchesOf({ jwksUrl: 'https://r.example/k' }), [
    'https://r.example/k Bearer t',
  ]);
});
