import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { isBuiltin } from 'node:module';
import { test } from 'node:test';
import { promisify } from 'node:util';

const MODULE = new URL('./freed-memory.js', import.meta.url).href;
const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
const skip = !(header.glibcVersionRuntime && isBuiltin('node:ffi')) && 'needs glibc and node:ffi';

/** Runs a program, which must print JSON and no warning, and must end by itself. */
async function run(source: string, flags: readonly string[] = [], env = {}) {
  const program = `
    const { askForCollection, FreedMemory, trimNativeHeap } = await import('${MODULE}');
    let threads = 0;
    process.on('worker', () => threads++);
    const print = (value) => console.log(JSON.stringify(value));
    ${source}`;
  const args = [...flags, '--input-type=module', '--eval', program];
  const options = { env: { ...process.env, ...env } };
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, options);
  assert.doesNotMatch(stderr, /FFI|Error/);
  return JSON.parse(stdout);
}

test('shared memory that was dropped is freed when a collection is asked for', async () => {
  // The first collection ends one that is under way. Without the last flag, V8 would begin another.
  const isFreed = await run(
    `let isFreed = false;
    globalThis.registry = new FinalizationRegistry(() => (isFreed = true));
    const held = [new SharedArrayBuffer(2 ** 20)];
    held.forEach((memory) => registry.register(memory, 'the buffer'));
    gc();
    held.length = 0;
    askForCollection();
    for (let n = 0; n < 2_000 && !isFreed; n++) await new Promise((done) => setTimeout(done, 10));
    print(isFreed);`,
    ['--expose-gc', '--no-memory-reducer'],
  );
  assert.equal(isFreed, true);
});

test('free pages between live buffers return to the system', { skip }, async () => {
  const { kept, trimmed, isWhole } = await run(
    `const megabytes = () => process.memoryUsage.rss() / 2 ** 20;
    let buffers = Array.from({ length: 4_096 }, (_, n) => Buffer.allocUnsafeSlow(65_000).fill(n));
    buffers = buffers.filter((_, n) => n % 64 === 63);
    gc();
    const kept = megabytes();
    await trimNativeHeap();
    const isWhole = buffers.every((all, n) => all.every((byte) => byte === (64 * n + 63) % 256));
    print({ kept, trimmed: megabytes(), isWhole });`,
    ['--expose-gc', '--no-concurrent-array-buffer-sweeping'],
  );
  assert.ok(kept - trimmed > 200, `${kept} MB before, and ${trimmed} MB after`);
  assert.equal(isWhole, true);
});

for (const flags of [
  ['--no-experimental-ffi'],
  ['--permission', '--allow-fs-read=*', '--allow-worker'],
]) {
  test(`a process with ${flags[0]} starts no thread that could call C`, { skip }, async () => {
    assert.equal(await run('await trimNativeHeap(); print(threads);', flags), 0);
  });
}

test("the thread does not run the program's preloaded modules again", { skip }, async () => {
  const preload = `if (!process.getBuiltinModule('worker_threads').isMainThread) throw Error()`;
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(preload)}`;
  assert.equal(await run('await trimNativeHeap(); print(threads);', [], { NODE_OPTIONS }), 1);
});

/** A `FreedMemory` whose timers `fire` runs, with its log in `lines`. */
const MANUAL = `
  const [due, lines] = [new Set(), []];
  const schedule = (_ms, step) => (due.add(step), { cancel: () => due.delete(step) });
  const memory = new FreedMemory({ schedule }, { log: (...line) => lines.push(line.join(' ')) });
  const fire = () => due.forEach((step) => due.delete(step) && step());
  process.on('exit', () => print({ threads, lines }));`;

test('threads that end together share one trim, and a close cancels it', { skip }, async () => {
  const steps = `memory.schedule(); memory.schedule(); fire();
    memory.schedule(); memory.cancel(); fire();`;
  assert.deepEqual(await run(`${MANUAL} ${steps}`), { threads: 1, lines: [] });
});

test('a trim that cannot start its thread warns, and the process goes on', { skip }, async () => {
  const flags = ['--permission', '--allow-fs-read=*', '--allow-ffi'];
  const { threads, lines } = await run(`${MANUAL} memory.schedule(); fire();`, flags);
  assert.equal(threads, 0);
  assert.match(lines.join('\n'), /^warn the memory of an ended thread is kept: .*allow-worker/);
});
