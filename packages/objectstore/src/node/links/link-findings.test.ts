import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Link } from './link.js';
import { linkFindings, metricFaultsOf } from './link-findings.js';
import type { PeerLinks } from './link-watch.js';
import { SILENT, SLOW, SOUND } from './views.test-support.js';

const LOSSY: Link = { ...SILENT, quality: 'lossy' };

const linksTo = (id: string, outgoing: Link, rest: Partial<PeerLinks> = {}): PeerLinks => ({
  peer: { id, address: `${id}:9854` },
  outgoing,
  incoming: undefined,
  heardForMs: 0,
  isReachedByOthers: false,
  ...rest,
});

function findingsOf(outgoing: Link, incoming?: Link, { isCutOff = false, heardForMs = 9000 } = {}) {
  const links = [linksTo('b', outgoing, { incoming, heardForMs })];
  return linkFindings({ isCutOff, links }, 'a:9854');
}

test('a finding names both ends of a link, and its fault', () => {
  const faults = [
    [SILENT, SOUND, /from a:9854 to b:9854 is one-way/],
    [LOSSY, LOSSY, /from a:9854 to b:9854 loses large packets/],
    [SLOW, SOUND, /from a:9854 to b:9854 is slow/],
  ] as const;
  for (const [outgoing, incoming, text] of faults) {
    assert.match(JSON.stringify(findingsOf(outgoing, incoming)), text);
  }
});

test('a peer that is down, or has just started, has no faulty link', () => {
  assert.deepEqual(findingsOf(SOUND, SOUND), []);
  assert.deepEqual(findingsOf(SILENT), []);
  assert.deepEqual(findingsOf(SILENT, SOUND, { heardForMs: 1000 }), []);
});

test('the metric reports a cut link and closed ports, but no peer that is down', () => {
  // The check of the ports fails for b in each case, as it does for a peer that is down.
  const faultsOf = (...all: PeerLinks[]) => [...metricFaultsOf(all, new Set(['b:9854'])).values()];
  const running = { isReachedByOthers: true, heardForMs: 9000 };
  const cases = [
    [linksTo('b', SOUND), 'closed-ports'],
    [linksTo('b', SLOW), 'slow'],
    [linksTo('b', SILENT, running), 'cut'],
    [linksTo('b', SILENT, { ...running, incoming: SOUND }), 'one-way'],
    [linksTo('b', SILENT, { ...running, incoming: SOUND, heardForMs: 1000 }), 'none'],
    [linksTo('b', SILENT), 'none'],
  ] as const;
  for (const [links, fault] of cases) {
    assert.deepEqual(faultsOf(links, linksTo('c', SOUND)), [fault, 'none']);
  }
  assert.deepEqual(faultsOf(linksTo('b', SILENT), linksTo('c', SILENT)), ['cut', 'cut']);
  assert.deepEqual(faultsOf(linksTo('b', SILENT)), ['none']);
});

test('a node that is cut off says in which direction', () => {
  const textOf = (outgoing: Link, incoming: Link) =>
    JSON.stringify(findingsOf(outgoing, incoming, { isCutOff: true })[0]);
  assert.match(textOf(SOUND, SILENT), /b:9854 cannot connect to it.*NodeCutOff/);
  assert.match(textOf(SILENT, SOUND), /it cannot connect to b:9854/);
  assert.match(textOf(LOSSY, LOSSY), /its links to b:9854 lose large packets/);
  assert.match(textOf({ ...SILENT, quality: 'slow' }, LOSSY), /its links to b:9854 are too slow/);
});
