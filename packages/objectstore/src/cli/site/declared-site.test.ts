import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { join } from 'kontiki/internal';
import { readDeclaredFile } from './declared-site.js';

test('the declared site has the flags of site set, with paths beside its file', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-declared-'));
  t.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'copy.key'), 'the key\n');
  writeFileSync(join(folder, 'target.txt'), 'id:secret\n');
  const read = async (entry: string) => {
    writeFileSync(join(folder, 'store.yaml'), `site: ${entry}`);
    return JSON.parse(JSON.stringify((await readDeclaredFile(join(folder, 'store.yaml'))).site));
  };
  const least = 'url: copy, keyFile: copy.key';
  const more = 'credentialsFile: target.txt, every: 5s, keep: 2d, rate: 1MiB, lock: true';
  assert.deepEqual(await read(`{ ${least}, ${more}, except: [cache] }`), {
    url: join(folder, 'copy'),
    key: 'the key',
    credentials: { id: 'id', secret: 'secret' },
    ...{ everyMs: 5000, keepMs: 172_800_000, bytesPerSecond: 2 ** 20 },
    ...{ isLocked: true, except: ['cache'] },
  });
  for (const [entry, problem] of [
    ['', /"url" is required/],
    ['{ url: copy }', /"keyFile" is required/],
    ['{ url: copy, keyFile: absent }', /keyFile .*absent.*openssl rand/],
    [`{ ${least}, yes: true }`, /unknown option "yes"/],
    [`{ ${least}, keep: 14 }`, /site.keep is 14/],
    [`{ ${least}, except: cache }`, /a list of buckets/],
  ] as const) {
    await assert.rejects(read(entry), problem);
  }
});
