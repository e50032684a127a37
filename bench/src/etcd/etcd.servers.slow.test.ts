/** Runs one script against etcd and the key-value store, and checks the documented differences. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { buildSystem } from '../compare/build.js';
import { EtcdStore } from './etcd-store.js';
import { KontikiStore } from './kontiki-store.js';
import type { PlayedStore } from './steps.js';
import { transcriptOf } from './transcript.js';

const PAGE = new URL('../../../docs/recipes.md', import.meta.url);
/** A row of the table of differences: the step, etcd, Kontiki. */
const ROW = /^\| ([^|]+) \| [^|]+ \| [^|]+ \|$/gm;

function differencesOnPage(): string[] {
  const [, section = ''] = readFileSync(PAGE, 'utf8').split('\n## Coming from etcd\n');
  const [, ...rows] = [...section.matchAll(ROW)].map(([, title = '']) => title);
  return rows.filter((title) => !title.startsWith('---'));
}

async function play(start: () => Promise<PlayedStore>): Promise<ReadonlyMap<string, string>> {
  const store = await start();
  try {
    return await transcriptOf(store);
  } finally {
    await store.close();
  }
}

test('the store replies as etcd does, except as documented', async (t) => {
  const missing = buildSystem('etcd');
  if (missing?.endsWith('Go is not installed')) {
    t.skip(missing);
    return;
  }
  assert.equal(missing, undefined);
  const [etcd, kontiki] = await Promise.all([
    play(() => EtcdStore.start()),
    play(() => KontikiStore.start()),
  ]);
  const different = [...etcd].filter(([title, reply]) => kontiki.get(title) !== reply);
  for (const [title, reply] of different) {
    t.diagnostic(`${title}\n  etcd:    ${reply}\n  Kontiki: ${kontiki.get(title)}`);
  }
  t.diagnostic(`${etcd.size} steps, ${different.length} differ`);
  assert.deepEqual(
    different.map(([title]) => title),
    differencesOnPage(),
  );
});
