import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import type { MemberKind } from '../members.js';
import { callsOf, streamsOf } from './calls.js';
import {
  CLIENT_ALLOWANCES,
  OLDER_CLIENT_ALLOWANCES,
  SERVER_ALLOWANCES,
} from './client-allowances.js';
import {
  LEVEL_STEPS,
  runClientScript,
  type ScriptedRun,
  STEPS,
  type Step,
} from './client-script.js';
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
    allowances: [...SERVER_ALLOWANCES, ...CLIENT_ALLOWANCES],
  },
];

const OLDER_PAIRS: readonly Pair[] = [
  { client: 'java-3.2.1', servers: 'kontiki', allowances: SERVER_ALLOWANCES },
  {
    client: 'kontiki',
    servers: 'java-3.2.1',
    allowances: [...CLIENT_ALLOWANCES, ...OLDER_CLIENT_ALLOWANCES],
  },
];

const comparison = new Comparison(VARYING);

/** Compares each pair with a run in which client and servers are of the kind `reference`. */
function comparePairs(steps: readonly Step[], reference: MemberKind, pairs: readonly Pair[]): void {
  let java: ScriptedRun;
  let expected: Leaves;

  before(async () => {
    java = await runClientScript(steps, reference, reference);
    expected = leavesOfRun(java);
  });

  it(`the run with ${reference} alone is complete`, () => {
    assert.deepEqual(java.proxy.failures, []);
    const seen = new Set([...expected.keys()].map((place) => place.split(' / ')[0]));
    assert.deepEqual(
      steps.filter(({ title }) => !seen.has(title)),
      [],
    );
  });

  for (const { client, servers, allowances } of pairs) {
    it(`${client} client, ${servers} servers`, async () => {
      const run = await runClientScript(steps, client, servers);
      assert.deepEqual(run.proxy.failures, []);
      assert.deepEqual([...run.outcomes], [...java.outcomes]);
      const differences = comparison.differences(expected, leavesOfRun(run), allowances);
      assert.equal(differencesText(differences), '');
    });
  }
}

describe('writes that wait for replication are exchanged as in Ratis 3.2.1', () => {
  comparePairs(LEVEL_STEPS, 'java-3.2.1', OLDER_PAIRS);
});

describe('client and servers exchange what Java ones do, but for what is listed', () => {
  comparePairs(STEPS, 'java', PAIRS);

  it('every listed difference was needed', () => {
    const listed = [...PAIRS, ...OLDER_PAIRS].flatMap(({ allowances }) => allowances);
    assert.deepEqual(comparison.unused([...new Set(listed)]), []);
  });
});
