import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Script } from './scenario/script.test-support.js';

const OLD = 't1/conf:n1+n2+n3';
const JOINT = 't1/conf:n1+n2+n3+n4/old:n1+n2+n3';

/** n1 is dead, n2 wins the next election, and n4 campaigns after that. Returns the trace. */
function failOver(script: Script, members: string, n4: string, term = 1): string {
  const lines = [
    'add-nodes n1 n2 n3 others=n4',
    'timeouts n1=300 n2=150 n3=300 n4=300',
    ...['n1', 'n2', 'n3'].map((id) => `set-log ${id} term=${term} entries=${members}`),
    `set-log n4 term=1 entries=${n4}`,
    'start n2 n3 n4',
    'isolate n1',
    'run 1000',
  ];
  return lines.flatMap((line) => script.execute(line)).join('\n');
}

function assertIsAdded(script: Script): void {
  script.execute('set-conf n2 1 voters=n1,n2,n3,n4');
  assert.match(script.execute('run 500').join('\n'), /^n4 configuration \d+ conf=n1,n2,n3,n4$/m);
}

test('a new server that alone got the joint entry is not told to shut down', () => {
  const script = new Script();
  const trace = failOver(script, `${OLD},t1`, `${OLD},t1,${JOINT}`);
  assert.match(trace, /n4->n2 pre-vote/);
  assert.doesNotMatch(trace, /shutdown|closeDivision/);
  assertIsAdded(script);
});

test('a new server that is told to shut down after two elections waits to be added', () => {
  const script = new Script();
  const trace = failOver(script, `${OLD},t1,t2/conf:n1+n2+n3`, `${OLD},t1,${JOINT}`, 2);
  assert.match(trace, /n2->n4 refused t3 shutdown/);
  assert.match(script.execute('state').join('\n'), /^n4 starting FOLLOWER/m);
  assertIsAdded(script);
});

test('a removed server is told to shut down although its log is longer', () => {
  const script = new Script();
  const four = 't1/conf:n1+n2+n3+n4';
  const removal = 't2/conf:n1+n2+n3/old:n1+n2+n3+n4,t2/conf:n1+n2+n3';
  const trace = failOver(script, `${four},${removal}`, `${four},t1,t1,t1,t1,t1,t1`, 2);
  assert.match(trace, /n2->n4 refused t3 shutdown/);
  assert.match(trace, /^n4 clos/m);
});
