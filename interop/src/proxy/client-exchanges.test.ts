import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import type { MemberKind } from '../members.js';
import { callsOf, streamsOf } from './calls.js';
import { BOTH_ALLOWANCES, CLIENT_ALLOWANCES, SERVER_ALLOWANCES } from './client-allowances.js';
import { CLIENT_PHASES, runClientScript, type ScriptedRun } from './client-script.js';
import { type Allowance, Comparison, differencesText, type Leaves, leavesOf } from './compare.js';
import { NormalForm } from './normal-form.js';
import { VARYING } from './varying.js';

/** Server-to-server methods, which another test covers. */
const BETWEEN_SERVERS = new Set([
  'requestVote',
  'startLeaderElection',
  'appendEntries',
  'installSnapshot',
  'readIndex',
]);

function leavesOfRun({ proxy, names }: ScriptedRun): Leaves {
  const exchanges = proxy.exchanges.filter(({ method }) => !BETWEEN_SERVERS.has(method));
  const form = new NormalForm(names, exchanges);
  return leavesOf(callsOf(exchanges, form), streamsOf(exchanges, form));
}

interface Pair {
  readonly client: MemberKind;
  readonly servers: MemberKind;
  readonly allowances: readonly Allowance[];
}

const PAIRS: readonly Pair[] = [
  { client: 'java', servers: 'kontiki', allowances: SERVER_ALLOWANCES },
  { client: 'kontiki', servers: 'java', allowances: CLIENT_ALLOWANCES },
  {
    client: 'kontiki',
    servers: 'kontiki',
    allowances: [...BOTH_ALLOWANCES, ...SERVER_ALLOWANCES, ...CLIENT_ALLOWANCES],
  },
];

describe('client and servers exchange what Java ones do, but for what is listed', () => {
  const comparison = new Comparison(VARYING);
  let java: ScriptedRun;
  let expected: Leaves;

  before(async () => {
    java = await runClientScript('java', 'java');
    expected = leavesOfRun(java);
  });

  it('the run with Java alone is complete', () => {
    assert.deepEqual(java.proxy.failures, []);
    const seen = new Set([...expected.keys()].map((place) => place.split(' / ')[0]));
    assert.deepEqual(
      CLIENT_PHASES.filter((phase) => !seen.has(phase)),
      [],
    );
  });

  for (const { client, servers, allowances } of PAIRS) {
    it(`${client} client, ${servers} servers`, async () => {
      const run = await runClientScript(client, servers);
      assert.deepEqual(run.proxy.failures, []);
      assert.deepEqual([...run.outcomes], [...java.outcomes]);
      const differences = comparison.differences(expected, leavesOfRun(run), allowances);
      assert.equal(differencesText(differences), '');
    });
  }

  it('every listed difference was needed', () => {
    const listed = PAIRS.flatMap(({ allowances }) => allowances);
    assert.deepEqual(comparison.unused([...new Set(listed)]), []);
  });
});
