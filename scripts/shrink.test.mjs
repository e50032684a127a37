import assert from 'node:assert/strict';
import { SourceMap } from 'node:module';
import { test } from 'node:test';
import { transformSync } from 'esbuild';
import { shrink } from './lib/shrink.mjs';

const compile = (source) => transformSync(source, { loader: 'ts', sourcemap: true });

test('shrunk code has tabs and no inner comments, and its map still holds', async () => {
  const source = 'class A {\n  /** Fails. */\n  f(): void {\n    a();\n    b(c());\n  }\n}\n';
  const { code, map } = await shrink(compile(source));
  assert.equal(code, 'class A {\n\n\tf() {\n\t\ta();\n\t\tb(c());\n\t}\n}\n');
  const { originalLine, originalColumn } = new SourceMap(JSON.parse(map)).findEntry(4, 4);
  assert.equal(source.split('\n')[originalLine].slice(originalColumn), 'c());');
});

test('the lines of a template string are left alone', async () => {
  for (const line of ['  indented', ' // like a comment']) {
    const compiled = compile(`function f() {\n  return \`a\n${line}\n\`;\n}\n`);
    assert.equal((await shrink(compiled)).code, compiled.code);
  }
});
