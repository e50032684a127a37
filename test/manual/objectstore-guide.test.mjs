import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { REPOSITORY } from '../../scripts/lib/files.mjs';

const STORE = join(REPOSITORY, 'packages/objectstore');
const guide = readFileSync(join(REPOSITORY, 'contributing/objectstore.md'), 'utf8');

const sourceOf = (path) => join(STORE, path.startsWith('test/') ? '' : 'src', path);

test("every file and folder that the store's guide names exists", () => {
  const [, folders] = /^## The folders$(.*?)^## /ms.exec(guide);
  const paths = [...guide.matchAll(/`([\w./-]+\.ts)`/g), ...folders.matchAll(/`([\w/-]+\/)`/g)];
  assert.ok(paths.length > 50, `only ${paths.length} paths were found`);
  const missing = paths.map(([, path]) => path).filter((path) => !existsSync(sourceOf(path)));
  assert.deepEqual(missing, []);
});

test("every name that the store's guide places in a file is in that file", () => {
  const places = [...guide.matchAll(/`([\w.]+)`\s+in\s+`([\w./-]+\.ts)`/g)];
  assert.ok(places.length > 30, `only ${places.length} names were found`);
  const missing = places.filter(([, name, path]) => {
    const words = new Set(readFileSync(sourceOf(path), 'utf8').match(/\w+/g));
    return !name.split('.').every((word) => words.has(word));
  });
  assert.deepEqual(
    missing.map(([place]) => place),
    [],
  );
});
