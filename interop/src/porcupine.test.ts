/** The checker of `kontiki/testing` against Porcupine, a checker in Go by others. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import {
  checkLinearizability,
  type History,
  type KeyValueInput,
  type KeyValueOutput,
  keyValueModel,
  plantViolation,
  randomHistory,
  SeededRandom,
} from 'kontiki/testing';

type KeyValueHistory = History<KeyValueInput, KeyValueOutput>;

const ROUNDS = 2_500;
const SOURCE = fileURLToPath(new URL('../porcupine/', import.meta.url));
const LATEST = Number.MAX_SAFE_INTEGER;

const folder = mkdtempSync(join(tmpdir(), 'kontiki-porcupine-'));
after(() => rmSync(folder, { recursive: true, force: true }));

function go(...arguments_: string[]) {
  return spawnSync('go', arguments_, { cwd: SOURCE, encoding: 'utf8' });
}

/** Why Porcupine is unavailable, or undefined. */
function missing(): string | undefined {
  const { error, status, stderr } = go('mod', 'download');
  if (error !== undefined) return 'there is no Go';
  return status === 0 ? undefined : `the module cannot be fetched: ${stderr}`;
}

function draw(random: SeededRandom): KeyValueInput {
  const some = <T>(values: readonly T[]) => random.pick(values) as T;
  const key = some(['a', 'b', 'c']);
  const value = some(['x', 'y', 'z']);
  return some<KeyValueInput>([
    { kind: 'get', key },
    { kind: 'get', key },
    { kind: 'put', key, value },
    { kind: 'delete', key },
    { kind: 'compareAndSet', key, expected: some(['x', 'y', undefined]), value },
  ]);
}

/** The Go program's format: failed operations are dropped, and unknown ones return at the end. */
function encode(history: KeyValueHistory): string {
  const operations = history
    .filter(({ outcome }) => outcome !== 'failed')
    .map((one) => ({
      ...one.input,
      invoked: one.invokedMs,
      returned: one.outcome === 'ok' ? one.returnedMs : LATEST,
      unknown: one.outcome !== 'ok',
      ...(one.outcome === 'ok' ? { answer: one.output } : {}),
    }));
  return JSON.stringify(operations);
}

const reason = missing();
test('thousands of histories are judged as Porcupine judges them', { skip: reason }, () => {
  const program = join(folder, 'porcupine');
  const built = go('build', '-o', program, '.');
  assert.equal(built.status, 0, built.stderr);
  const histories: KeyValueHistory[] = [];
  for (let seed = 1; seed <= ROUNDS; seed++) {
    const random = new SeededRandom(seed);
    const clients = 2 + Math.floor(random.fraction() * 6);
    const operations = 5 + Math.floor(random.fraction() * 60);
    const shares = { unknown: 0.05, failed: 0.05 };
    const model = keyValueModel;
    const history = randomHistory({ model, random, clients, operations, draw, ...shares });
    histories.push(history, plantViolation(history, random));
  }
  const input = histories.map(encode).join('\n');
  const run = spawnSync(program, { input, encoding: 'utf8', maxBuffer: 1 << 26 });
  assert.equal(run.status, 0, run.stderr);
  const verdicts = run.stdout.trim().split('\n');
  assert.equal(verdicts.length, histories.length);
  let violations = 0;
  for (const [i, history] of histories.entries()) {
    const expected = verdicts[i] === 'true' ? 'linearizable' : 'violation';
    const { result } = checkLinearizability(keyValueModel, history);
    assert.equal(result, expected, `seed ${1 + (i >> 1)}: ${encode(history)}`);
    if (result === 'violation') violations++;
  }
  assert.ok(violations > ROUNDS / 4, `only ${violations} violations`);
});
