import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Load } from 'kontiki/internal';
import { s3SettingsOf } from '../../s3/settings.js';
import { connectionsToShed } from './shedding.js';

const load = (busy: number, connections = 16, requests = 1000): Load => ({
  busy,
  connections,
  requests,
});

describe('the gateway threads', () => {
  it('shed the connections that they have beyond the mean load', () => {
    const all = [load(1, 32), load(0, 0)];
    assert.deepEqual([connectionsToShed(all[0]!, all), connectionsToShed(all[1]!, all)], [16, 0]);
    assert.equal(connectionsToShed(load(0.9), [load(0.9), load(0.7)]), 0);
    assert.equal(connectionsToShed(load(1, 1), [load(1, 1), load(0, 0)]), 0);
  });

  it('refuse settings that they cannot follow', () => {
    const message = 'the setting s3.threads must be a whole number from 0 to 64';
    for (const threads of [1.5, 65]) assert.throws(() => s3SettingsOf({ threads }), { message });
    assert.throws(() => s3SettingsOf({ threadCheckMs: 0 }), /s3.threadCheckMs must be from 10/);
    assert.throws(() => s3SettingsOf({ threadTimeoutMs: 0 }), /must be at least s3.threadCheckMs/);
    assert.throws(() => s3SettingsOf({ threadCheckMs: 60_000 }), /which is 60000, but is 30000/);
  });
});
