import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';

/** Optimizes a function for objects that are garbage afterwards, and then stays idle. */
const SERVE = `
  const { parentPort } = require('node:worker_threads');
  class Request { constructor(n) { this.n = n; this.twice = 2 * n; } }
  function serve(request) { return request.n + request.twice; }
  (() => {
    %PrepareFunctionForOptimization(serve);
    for (let n = 0; n < 10; n++) serve(new Request(n));
    %OptimizeFunctionOnNextCall(serve);
    serve(new Request(1));
  })();
  // V8 plans to shrink a heap that has grown.
  let garbage = Array.from({ length: 1_000_000 }, (_, n) => ({ n }));
  garbage = undefined;
  const report = () => parentPort.postMessage(%ActiveTierIsTurbofan(serve) ? 'kept' : 'dropped');
  parentPort.on('message', report);
  report();
`;

/** V8's own times are shortened, so that the test need not wait for them. */
function startIdleThread(t, before: string) {
  const program = `${before}
    const { Worker } = await import('node:worker_threads');
    const worker = new Worker(${JSON.stringify(SERVE)}, { eval: true, execArgv: [] });
    worker.on('message', console.log);
    process.stdin.on('data', () => worker.postMessage('report')).on('end', process.exit);`;
  const times = ['--memory-reducer-delay-ms=100', '--gc-memory-reducer-start-delay-ms=100'];
  const args = ['--allow-natives-syntax', ...times, '--input-type=module', '--eval', program];
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  t.after(() => Promise.all([once(child, 'exit'), child.kill()]));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const next = async () => (await lines.next()).value;
  return { first: next(), ask: () => child.stdin.write('?') && next() };
}

test('an idle thread keeps its optimized code, but only for the given time', async (t) => {
  const module = new URL('./compiled-code.js', import.meta.url).href;
  const keep = (ms = '') => `(await import('${module}')).keepCompiledCode(${ms});`;
  const tuned = startIdleThread(t, keep());
  assert.equal(await tuned.first, 'kept');
  for (const before of ['', keep('500')]) {
    const other = startIdleThread(t, before);
    assert.equal(await other.first, 'kept');
    while ((await other.ask()) === 'kept') await new Promise((done) => setTimeout(done, 200));
  }
  assert.equal(await tuned.ask(), 'kept');
});
