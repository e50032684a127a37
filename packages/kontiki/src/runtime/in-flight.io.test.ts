import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { InFlightList, InFlightMap } from '../common/in-flight.js';

test('a map keeps its values in the order of their keys, also while they are deleted', () => {
  const map = new InFlightMap<string, string[]>();
  for (const key of ['a', 'b', 'c', 'd']) map.set(key, [key]);
  map.set('a', ['again']);
  assert.deepEqual([map.delete('b'), map.delete('b'), map.has('b')], [['b'], undefined, false]);
  const seen: string[] = [];
  for (const value of map.values()) {
    seen.push(...value);
    map.delete('c');
  }
  assert.deepEqual([seen, [...map.keys()], map.size], [['again', 'd'], ['a', 'd'], 2]);
  map.clear();
  assert.deepEqual([map.size, map.get('a')], [0, undefined]);
});

test('a list holds a value once for each time that it is added', () => {
  const [list, value] = [new InFlightList<object>(), {}];
  const remove = list.add(value);
  list.add(value);
  remove();
  remove();
  assert.deepEqual([[...list], list.size], [[value], 1]);
});

/** `begin(n, body)` holds a body, and returns the function that lets it go. */
async function fullCollectionsWith(collection: string, begin: string): Promise<number> {
  const url = new URL('../common/in-flight.js', import.meta.url);
  const program = `
    import { GCProfiler } from 'node:v8';
    import { InFlightList, InFlightMap } from '${url.href}';
    const all = new ${collection}();
    const begin = (n, body) => ${begin};
    const [ends, body] = [new Array(64), new Array(500).fill(1)];
    gc();
    gc();
    const profiler = new GCProfiler();
    profiler.start();
    for (let n = 0; n < 200_000; n++) {
      ends[n % ends.length]?.();
      ends[n % ends.length] = begin(n, body.slice());
    }
    console.log(profiler.stop().statistics.filter(({ gcType }) => /Sweep/.test(gcType)).length);`;
  const flags = ['--expose-gc', '--max-old-space-size=128', '--input-type=module'];
  return Number((await promisify(execFile)(process.execPath, [...flags, '-e', program])).stdout);
}

test('what was deleted needs no full garbage collection', async () => {
  const byKey = '(all.set(n, body), () => all.delete(n))';
  const plain = await fullCollectionsWith('Map', byKey);
  const own = [
    await fullCollectionsWith('InFlightMap', byKey),
    await fullCollectionsWith('InFlightList', 'all.add(body)'),
  ];
  assert.ok(Math.max(...own) * 2 < plain, `${own} collections, and ${plain} with a plain Map`);
});
