import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type IdentityClaim, Refusal } from '../../protocol/identity.js';
import { type Evidence, verdictOn } from './verdict.js';

const { NONE, OTHER_HISTORY, NOT_A_MEMBER } = Refusal;

type Fields = Partial<IdentityClaim>;

const BASE: Omit<IdentityClaim, 'id'> = {
  ...{ ballot: 0, foundedTerm: 0, founders: '', isRooted: false, isEstablished: false },
  ...{ isEmpty: false, isDurable: true, address: '', isProbe: false, refusal: NONE },
};
const EMPTY = { isEmpty: true };
const FOUNDED = { ballot: 1, foundedTerm: 1 };
const FOUNDED_LATER = { ballot: 2, foundedTerm: 2 };
const ROOTED = { ...FOUNDED, isRooted: true };
const ESTABLISHED = { ballot: 5, isEstablished: true };
const UNLISTED = { isListed: false };

function verdict(own: Fields, sender: Fields, evidence: Partial<Evidence> = {}) {
  return verdictOn(
    { ...BASE, id: 'a', ...own },
    { ...BASE, id: 'b', ...sender },
    { isListed: true, hasPosition: false, committedFirstTerm: undefined, ...evidence },
  );
}

test('a proposal yields to the next leader of a group whose first leader died', () => {
  assert.equal(verdict(FOUNDED, FOUNDED_LATER), NONE);
  assert.equal(verdict(FOUNDED, FOUNDED_LATER, UNLISTED), 'ask-peers');
});

test('a group is protected before its identity is established', () => {
  assert.equal(verdict(FOUNDED, FOUNDED), OTHER_HISTORY);
  assert.equal(verdict(FOUNDED, FOUNDED_LATER, { hasPosition: true }), OTHER_HISTORY);
  assert.equal(verdict(ROOTED, FOUNDED_LATER), OTHER_HISTORY);
});

test('entries without an identity refuse only a group with another first entry', () => {
  assert.equal(verdict({}, ESTABLISHED, UNLISTED), NONE);
  assert.equal(verdict({}, ROOTED, { committedFirstTerm: 1 }), NONE);
  assert.equal(verdict({}, ROOTED, { committedFirstTerm: 2 }), OTHER_HISTORY);
});

test('an established member accepts one that has missed the identity, but no other group', () => {
  assert.equal(verdict(ESTABLISHED, {}, UNLISTED), NONE);
  assert.equal(verdict(ESTABLISHED, ESTABLISHED), OTHER_HISTORY);
  assert.equal(verdict(ESTABLISHED, FOUNDED), OTHER_HISTORY);
});

test('an empty server must be listed, or have the peers that the group was formed with', () => {
  const founders = 'f0';
  assert.equal(verdict(ESTABLISHED, EMPTY), NONE);
  assert.equal(verdict(ESTABLISHED, EMPTY, UNLISTED), NOT_A_MEMBER);
  assert.equal(verdict(EMPTY, ESTABLISHED, UNLISTED), 'ask-peers');
  assert.equal(verdict({ ...EMPTY, founders }, { ...ESTABLISHED, founders }, UNLISTED), NONE);
});
