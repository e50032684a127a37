import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { describe, it } from 'node:test';
import { createSecureContext } from 'node:tls';
import { InvalidArgumentError } from '../common/errors.js';
import { type CertificateUsage, createCertificateAuthority } from './certificates.js';

describe('certificate authority', () => {
  const authority = createCertificateAuthority('Tèst');

  it('signs itself and may sign others', () => {
    const certificate = new X509Certificate(authority.certificatePem);
    assert.equal(certificate.ca, true);
    assert.equal(certificate.subject, 'CN=Tèst');
    assert.ok(certificate.verify(certificate.publicKey));
    assert.ok(certificate.checkPrivateKey(createPrivateKey(authority.keyPem)));
  });

  it('issues certificates for names and addresses', () => {
    const issued = authority.issue({
      commonName: 'n0',
      dnsNames: ['n0.example', 'localhost'],
      ipAddresses: ['127.0.0.1', '::1', 'fe80::a:1'],
      days: 30,
    });
    const certificate = new X509Certificate(issued.certificatePem);
    const issuer = new X509Certificate(authority.certificatePem);
    assert.equal(certificate.ca, false);
    assert.ok(certificate.checkIssued(issuer));
    assert.ok(certificate.verify(issuer.publicKey));
    assert.ok(certificate.checkPrivateKey(createPrivateKey(issued.keyPem)));
    assert.match(issued.keyPem, /^-----BEGIN PRIVATE KEY-----/);
    assert.equal(certificate.checkHost('n0.example'), 'n0.example');
    assert.equal(certificate.checkHost('other.example'), undefined);
    for (const address of ['127.0.0.1', '::1', 'fe80::a:1']) {
      assert.equal(certificate.checkIP(address), address);
    }
    const days = (Date.parse(certificate.validTo) - Date.now()) / 86_400_000;
    assert.ok(Math.abs(days - 30) < 0.1);
    assert.ok(Date.parse(certificate.validFrom) < Date.now());
  });

  it('issues certificates that last beyond 2049, and refuses years that X.509 lacks', () => {
    const issue = (days: number) => authority.issue({ commonName: 'x', days }).certificatePem;
    const { validTo } = new X509Certificate(issue(20_000));
    assert.equal(Math.round((Date.parse(validTo) - Date.now()) / 86_400_000), 20_000);
    for (const days of [Number.NaN, 4e6]) assert.throws(() => issue(days), InvalidArgumentError);
  });

  it('writes a revocation list of more than 64 KiB', () => {
    const crl = authority.revoke(...Array(2_000).fill(authority.certificatePem));
    assert.ok(crl.length > 90_000);
    assert.doesNotThrow(() => createSecureContext({ crl }));
  });

  it('restricts certificates to their usages', () => {
    const usagesOf = (...usages: CertificateUsage[]) =>
      new X509Certificate(authority.issue({ commonName: 'x', usages }).certificatePem).keyUsage;
    assert.deepEqual(usagesOf('client'), ['1.3.6.1.5.5.7.3.2']);
    assert.deepEqual(usagesOf('server', 'client'), ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);
    assert.equal(usagesOf(), undefined);
  });

  it('gives every certificate a serial number of its own', () => {
    const serials = [1, 2, 3].map(
      () => new X509Certificate(authority.issue({ commonName: 'x' }).certificatePem).serialNumber,
    );
    assert.equal(new Set(serials).size, 3);
  });

  it('makes expired certificates on demand', () => {
    const { certificatePem } = authority.issue({ commonName: 'x', days: -1 });
    assert.ok(Date.parse(new X509Certificate(certificatePem).validTo) < Date.now());
  });

  it('refuses an invalid IP address', () => {
    for (const address of ['localhost', '1.2.3', '::ffff:1.2.3.4', 'fe80::1%eth0', '']) {
      assert.throws(
        () => authority.issue({ commonName: 'x', ipAddresses: [address] }),
        InvalidArgumentError,
        address,
      );
    }
  });
});
