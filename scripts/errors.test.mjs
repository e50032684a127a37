/** The error reference, generated from class comments. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorClasses, pageOf } from './lib/errors-page.mjs';

const BASE = `
/** Base of all. */
export abstract class KontikiError extends Error {
  abstract readonly code: string;
}
`;

const classText = (name, comment, code = name.toUpperCase()) => `
${comment}
export class ${name} extends KontikiError {
  readonly code = '${code}';
}
`;

const GOOD = `/**
 * The disk is full (spec: storage 1); \`file\` says
 * where.
 *
 * More for whoever reads the code.
 *
 * What to do: make room, as \`docs/backup.md\`
 * says.
 */`;

test('an error entry has the text of its comment, without references for code readers', () => {
  const errors = errorClasses([
    ['common/errors.ts', BASE],
    ['storage/errors.ts', classText('Full', GOOD)],
    ['storage/other.ts', 'class Other extends Error {\n}\n'],
  ]);
  const page = pageOf(errors);
  assert.match(page, /^## Storage errors$/m);
  const row =
    '| `Full` | `FULL` | The disk is full; `file` says where. ' +
    '| Make room, as [backup.md](backup.md) says. |';
  assert.deepEqual(
    page.split('\n').filter((line) => line.startsWith('| `')),
    [row],
  );
});

test('an error without advice, or with a duplicate code, is rejected', () => {
  const sourcesOf = (...texts) => texts.map((text, i) => [`${i}.ts`, text]);
  const bare = classText('Full', '/** The disk is full. */');
  assert.throws(() => errorClasses(sourcesOf(BASE, bare)), /comment of Full must say/);
  assert.throws(() => errorClasses(sourcesOf(BASE, classText('Full', ''))), /comment of Full/);
  const twice = sourcesOf(BASE, classText('Full', GOOD, 'A'), classText('Empty', GOOD, 'A'));
  assert.throws(() => errorClasses(twice), /Empty and Full share A/);
});
