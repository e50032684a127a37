import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

const MODULE = new URL('./compiled-code.js', import.meta.url).href;

/** Optimizes a function for objects that are garbage afterwards, and then stays idle. */
const THREAD = `
  const { parentPort } = require('node:worker_threads');
  // V8 plans to shrink a heap that a full collection has found to be grown.
  gc();
  globalThis.kept = new Array(4_000_000).fill(0);
  gc();
  class Request { constructor(n) { this.n = n; this.twice = 2 * n; } }
  function serve(request) { return request.n + request.twice; }
  (() => {
    %PrepareFunctionForOptimization(serve);
    for (let n = 0; n < 10; n++) serve(new Request(n));
    %OptimizeFunctionOnNextCall(serve);
    serve(new Request(1));
  })();
  const report = () => parentPort.postMessage(%ActiveTierIsTurbofan(serve) ? 'kept' : 'dropped');
  parentPort.on('message', report);
  report();
`;

/** V8's own times are shortened, so that the test need not wait for them. */
async function startIdleThread(t, call: string) {
  const program = `
    const { keepCompiledCode } = await import('${MODULE}');
    const { Worker } = await import('node:worker_threads');
    ${call};
    const worker = new Worker(${JSON.stringify(THREAD)}, { eval: true, execArgv: [] });
    worker.on('message', console.log);
    process.stdin.on('data', () => worker.postMessage('report')).on('end', process.exit);`;
  const times = ['--memory-reducer-delay-ms=100', '--gc-memory-reducer-start-delay-ms=100'];
  const flags = ['--allow-natives-syntax', '--expose-gc', ...times, '--input-type=module'];
  const child = spawn(process.execPath, [...flags, '--eval', program], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  t.after(() => Promise.all([once(child, 'exit'), child.kill()]));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  assert.equal((await lines.next()).value, 'kept');
  return async () => {
    child.stdin.write('?');
    return (await lines.next()).value;
  };
}

test('an idle thread keeps its optimized code, but only for the given time', async (t) => {
  const askTuned = await startIdleThread(t, 'keepCompiledCode()');
  for (const call of ['', 'keepCompiledCode(300)']) {
    const ask = await startIdleThread(t, call);
    for (let asked = 1; (await ask()) === 'kept'; asked++) {
      assert.ok(asked < 600, 'V8 does not shrink the heap of an idle thread');
      await sleep(100);
    }
  }
  assert.equal(await askTuned(), 'kept');
});

/** Prints the calls after which V8's best compiler has optimized a function. */
const COUNT_CALLS = `
  function serve(request) { return request.n * 2 + request.n % 3; }
  function count() {
    let calls = 0;
    while (!%ActiveTierIsTurbofan(serve)) serve({ n: calls++ });
    return calls;
  }
  %NeverOptimizeFunction(count);
  console.log(count());
`;

test('a function is fully optimized after less than a quarter of the usual calls', async () => {
  const callsAfter = async (call: string) => {
    const program = `const { optimizeSooner } = await import('${MODULE}'); ${call}; ${COUNT_CALLS}`;
    const flags = ['--allow-natives-syntax', '--no-concurrent-recompilation'];
    const args = [...flags, '--input-type=module', '--eval', program];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
    assert.equal(stderr, '');
    return Number(stdout);
  };
  const [usual, sooner] = [await callsAfter(''), await callsAfter('optimizeSooner()')];
  assert.ok(sooner < usual / 4, `${sooner} calls against ${usual}`);
});
