import assert from 'node:assert/strict';
import { test } from 'node:test';
import { providerOfMinio } from './declared-providers.js';

function providerWith(more: Record<string, string>) {
  const values = { config_url: 'https://idp.example/.well-known/x', client_id: 'store', ...more };
  return providerOfMinio('_', (key) => values[key], { origin: 'variables', consoleUrl: undefined });
}

test("a switch of MinIO's that is neither on nor off is refused by name", () => {
  assert.equal(providerWith({ enable: '"On"', claim_userinfo: 'true' })?.userInfo, true);
  assert.equal(providerWith({ enable: 'off' }), undefined);
  for (const key of ['enable', 'claim_userinfo', 'redirect_uri_dynamic']) {
    const message = new RegExp(
      `OPENID_${key.toUpperCase()} must be on or off, and not "on # staff"`,
    );
    assert.throws(() => providerWith({ [key]: 'on # staff' }), { message });
  }
});
