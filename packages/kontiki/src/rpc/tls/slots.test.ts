import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CertificateRequest, createCertificateAuthority } from '../../runtime/certificates.js';
import type { TlsEnd } from './material.js';
import { CheckedSlots, type NamedSlots } from './slots.js';

const ca = createCertificateAuthority('slots');

function tlsOf(request: Partial<CertificateRequest> = {}) {
  const { certificatePem: certificateChain, keyPem } = ca.issue({ commonName: 'n0', ...request });
  return {
    trustCertificates: ca.certificatePem,
    certificateChain,
    privateKey: keyPem,
    mutual: true,
  };
}

function slotsOf(given: NamedSlots, end: TlsEnd = 'server', hasPeers = true) {
  const lines: string[] = [];
  const logger = { isEnabled: () => true, log: (_: string, line: string) => lines.push(line) };
  const used = Object.values(given);
  return { lines, slots: new CheckedSlots(given, { end, logger, used, hasPeers: () => hasPeers }) };
}

test('each end needs the key usage for what it does', () => {
  const [server, client] = [tlsOf({ usages: ['server'] }), tlsOf({ usages: ['client'] })];
  assert.throws(() => slotsOf({ default: server }), /clientAuth .* a member needs both usages/);
  assert.throws(() => slotsOf({ default: client }), /lacks the extended key usage serverAuth/);
  assert.throws(() => slotsOf({ default: server }, 'client'), /usage clientAuth/);
  assert.deepEqual(slotsOf({ default: client }, 'client').lines, []);
  assert.deepEqual(slotsOf({ server: tlsOf(), client: server }).lines, []);
  assert.match(slotsOf({ default: server }, 'server', false).lines.join(), /needs both usages/);
});

test('a renewal with one bad slot changes no slot', () => {
  const { slots } = slotsOf({ server: tlsOf(), admin: tlsOf() });
  const next = { server: tlsOf(), admin: tlsOf({ days: -1 }) };
  assert.throws(() => slots.renew(next, () => assert.fail('applied')), {
    code: 'KONTIKI_TLS_CONFIGURATION',
    message: /^tls\.admin\.certificateChain .* expired on/,
  });
});

test('a certificate that expires in use is a fault until it is renewed', () => {
  const { slots } = slotsOf({ default: tlsOf({ days: 1 }) });
  const laterMs = Date.now() + 2 * 86_400_000;
  assert.equal(slots.fault(), undefined);
  assert.match(slots.fault(laterMs) ?? '', /expired on/);
  slots.renew({ default: tlsOf() }, () => undefined);
  assert.equal(slots.fault(laterMs), undefined);
});

test('a list that revokes our own certificate stops a start, but is applied on renewal', () => {
  const tls = tlsOf();
  const revoked = { ...tls, revocationLists: ca.revoke(tls.certificateChain) };
  assert.throws(() => slotsOf({ default: revoked }), /is revoked/);
  const { slots, lines } = slotsOf({ default: tls });
  let applied: NamedSlots = {};
  slots.renew({ default: revoked }, (_, next) => {
    applied = next;
  });
  assert.equal(applied.default?.revocationLists, revoked.revocationLists);
  assert.match(lines.join(), /is revoked/);
  assert.match(slots.fault() ?? '', /is revoked/);
});
