import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Finding, finding, type NodeFinding } from '../../model/findings.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';
import { memberFindings, type NodeReply } from './member-findings.js';

const node = { id: 'n1', address: 'host1:9000' };

function findingsOf(reply: NodeReply, ofScm: readonly Finding[] = []): Finding[] {
  const storage = { findings: ofScm } as StorageStatus;
  const observed = { om: undefined, scm: undefined, clock: undefined };
  return memberFindings({ ...observed, storage, replies: [reply] });
}

test("a node's findings keep their code and fields, and one without a code is shown too", () => {
  const coded = finding('FilesLost', { node: node.address, containers: 2 }, 'lost', 'look');
  const uncoded: Finding = { severity: 'error', what: 'from an earlier release', next: 'wait' };
  const findings: NodeFinding[] = [
    { ...coded, blocksStop: true },
    { ...uncoded, blocksRepair: true },
  ];
  assert.deepEqual(findingsOf({ node, findings }), [coded, uncoded]);
});

test('a datanode that does not reply is named unless the SCM says that it is away', () => {
  const codesBeside = (ofScm: Finding) =>
    findingsOf({ node, failure: 'refused' }, [ofScm]).map(({ code }) => code);
  const about = { node: node.address };
  assert.deepEqual(
    codesBeside(finding('NodeSilent', { ...about, isRemovable: false }, '', '')),
    [],
  );
  assert.deepEqual(codesBeside(finding('NodeFull', about, '', '')), ['NodeUnreachable']);
  const other = finding('NodeSilent', { node: 'host2:9000', isRemovable: false }, '', '');
  assert.deepEqual(codesBeside(other), ['NodeUnreachable']);
});

test('a node that does not reply is cut off if two peers have faulty links to it', () => {
  const codesWith = (peers: readonly string[]) => {
    const others = peers.map((address) => {
      const fields = { node: address, peer: node.address, fault: 'one-way' } as const;
      return { node: { id: address, address }, findings: [finding('LinkFaulty', fields, '', '')] };
    });
    const replies = [{ node, failure: 'timeout' }, ...others];
    return memberFindings({ replies }).map(({ code }) => code);
  };
  assert.deepEqual(codesWith(['b:1']), ['NodeUnreachable', 'LinkFaulty']);
  assert.deepEqual(codesWith(['b:1', 'c:1']).slice(0, 2), ['NodeCutOff', 'NodeUnreachable']);
});

test('a name that cannot be resolved points to the name server', () => {
  const [only] = findingsOf({ node, failure: 'connect failed: temporary DNS failure (EAI_AGAIN)' });
  assert.match(only.next, /^Check the name server/);
});

test('a member that does not reply is offered for removal only if nothing depends on it', () => {
  const offers = (leaderId: string, nodes: readonly object[], isRemovable: boolean): boolean => {
    const group = { members: [node], leaderId };
    const findings = [finding('NodeSilent', { node: node.address, isRemovable }, '', '')];
    const storage = { nodes, findings } as never;
    const replies = [{ node, failure: 'timeout' }];
    const [first] = memberFindings({ om: group, scm: group, storage, clock: undefined, replies });
    return first?.next.includes('node remove') === true;
  };
  assert.deepEqual(
    [
      offers('n2', [node], true),
      offers('n2', [node], false),
      offers('n2', [], false),
      offers('n1', [], false),
    ],
    [true, false, true, false],
  );
});
