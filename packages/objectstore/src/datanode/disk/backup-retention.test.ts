import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BackupRetention } from './backup-retention.js';

test('later indexes leave the rotation durably before their metadata does (O-30d)', async () => {
  const steps: string[] = [];
  const fs = {
    rename: async (path: string) => void steps.push(`rename ${path}`),
    syncDirectory: async (path: string) => void steps.push(`sync ${path}`),
  };
  const retention = new BackupRetention({ environment: { fs, logger: { log() {} } } } as never);
  const index = { path: '/b/3', number: 3, kind: 'index', cluster: '' } as const;
  const later = { path: '/a/2', number: 2, kind: 'metadata', cluster: '' } as const;
  const earlier = { path: '/b/1', number: 1, kind: 'index', cluster: '' } as const;
  await retention.keepLater([index, later, earlier], [later]);
  assert.deepEqual(steps, ['rename /b/3', 'sync /b', 'rename /a/2', 'sync /a']);
});
