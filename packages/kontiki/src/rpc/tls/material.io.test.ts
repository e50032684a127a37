import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import type { PemSource, TlsOptions } from '../transport.js';
import { checkTls } from './check.js';
import { TlsConfigurationError } from './errors.js';
import { loadTls } from './material.js';
import { CA, MEMBER, NEEDS_OPENSSL, OpenSsl } from './openssl.test-support.js';

describe('TLS material from OpenSSL', NEEDS_OPENSSL, () => {
  const ssl = new OpenSsl();
  after(() => ssl.remove());
  ssl.issue('root', { by: 'root', extensions: CA });
  ssl.issue('issuing', { by: 'root', extensions: CA });
  ssl.issue('n1', { by: 'issuing', extensions: MEMBER, days: 3 });
  ssl.issue('other', { by: 'other', extensions: CA, algorithm: '-algorithm RSA' });
  const [root, key] = [ssl.read('root.pem'), ssl.read('n1.key')];
  const chain = ssl.read('n1.pem', 'issuing.pem');
  const lists = ssl.revoke('root', []) + ssl.revoke('issuing', []);
  ssl.write('chain.pem', chain);
  const good = { trustCertificates: root, certificateChain: chain, privateKey: key, mutual: true };
  const DAY_MS = 86_400_000;

  const load = (change: Partial<TlsOptions>) => loadTls({ ...good, ...change }, 'server');
  const keystore = (flags: string) => {
    const store = ssl.run(`pkcs12 -export -in chain.pem -inkey n1.key ${flags}`);
    return { certificateChain: store, privateKey: store };
  };
  const SECRET = '-passout pass:s3cret';
  const encrypted = ssl.run(`pkey -in n1.key -aes256 ${SECRET}`);

  describe('PEM is read however it was saved', () => {
    const forms: Record<string, (text: string) => PemSource> = {
      'CRLF and a byte order mark': (text) => `\ufeff${text.replaceAll('\n', '\r\n')}`,
      'UTF-16LE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
      'UTF-16BE': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
      'text around it': (text) => `Bag Attributes\n  friendlyName: Jürgen\n${text}the end`,
      'a number before it': (text) => `0 s:CN = n1\n${text}`,
      indented: (text) => text.replace(/^/gm, '    '),
      'one line': (text) => text.replaceAll('\n', ' '),
      'no line ends': (text) => text.replaceAll('\n', ''),
      JSON: (text) => JSON.stringify(text).replaceAll('/', '\\/'),
      Base64: (text) => Buffer.from(text).toString('base64'),
      'a block commented out': (text) => `${ssl.read('other.pem').replace(/^/gm, '# ')}\n${text}`,
    };
    for (const [name, save] of Object.entries(forms)) {
      it(name, () => {
        const { options } = load({
          trustCertificates: save(root),
          certificateChain: save(chain),
          privateKey: save(key),
          revocationLists: save(lists),
        });
        const { sourceNames } = options;
        assert.deepEqual(options, { ...good, revocationLists: lists, sourceNames });
      });
    }
  });

  describe('other forms give the same material', () => {
    const der = (name: string) => ssl.run(`x509 -in ${name}.pem -outform DER`);
    const passphrase = 's3cret';
    const forms: Record<string, () => Partial<TlsOptions>> = {
      DER: () => ({
        trustCertificates: der('root'),
        certificateChain: Buffer.concat([der('n1'), der('issuing')]),
        privateKey: ssl.run('pkey -in n1.key -outform DER'),
      }),
      'a SEC1 key': () => ({ privateKey: ssl.run('ec -in n1.key') }),
      'a reversed chain': () => ({ certificateChain: ssl.read('issuing.pem', 'n1.pem') }),
      'key and chain in one file': () => ({
        certificateChain: key + chain,
        privateKey: chain + key,
      }),
      'an encrypted key': () => ({ privateKey: encrypted, passphrase }),
      'an encrypted DER key': () => ({
        privateKey: ssl.run(`pkcs8 -topk8 -in n1.key -outform DER ${SECRET}`),
        passphrase,
      }),
      'an encrypted SEC1 key': () => ({
        privateKey: ssl.run(`ec -in n1.key -aes128 ${SECRET}`),
        passphrase,
      }),
      'a keystore': () => ({ ...keystore(SECRET), passphrase }),
      'a keystore with RC2 and 3DES': () => ({ ...keystore(`-legacy ${SECRET}`), passphrase }),
      'a keystore without a passphrase': () => keystore('-passout pass:'),
      'a passphrase beyond ASCII': () => ({
        ...keystore('-passout pass:grün€'),
        passphrase: 'grün€',
      }),
      'a truststore': () => ({
        trustCertificates: ssl.run(`pkcs12 -export -nokeys -in root.pem ${SECRET}`),
        passphrase: 'another',
        trustPassphrase: passphrase,
      }),
    };
    for (const [name, change] of Object.entries(forms)) {
      it(name, () => {
        const { options } = load(change());
        assert.deepEqual(options, { ...good, sourceNames: options.sourceNames });
      });
    }

    it('a keystore with an RSA key', () => {
      const store = ssl.run(`pkcs12 -export -in other.pem -inkey other.key ${SECRET}`);
      const { options } = load({ certificateChain: store, privateKey: store, passphrase });
      assert.equal(options.certificateChain, ssl.read('other.pem'));
      assert.equal(options.privateKey, ssl.read('other.key'));
    });
  });

  describe('unusable material is refused with option, cause and next step', () => {
    const pkcs7 = 'crl2pkcs7 -nocrl -certfile root.pem';
    const lineLost = (text: string) => text.replace(/\n.{64}\n/, '\n');
    const store = keystore(SECRET).privateKey;
    const rows: [keyof TlsOptions, unknown, RegExp, Partial<TlsOptions>?][] = [
      ['privateKey', '\n', /is empty/],
      ['privateKey', 'tls/n1.key', /looks like a file name/],
      ['privateKey', chain, /holds a certificate, but no private key; .*swapped/],
      [
        'privateKey',
        ssl.read('other.key'),
        /not the key of any certificate in tls.certificateChain/,
      ],
      ['privateKey', encrypted, /is an encrypted key; give its passphrase with tls.passphrase/],
      ['privateKey', encrypted, /passphrase is wrong/, { passphrase: 's3cret!' }],
      ['privateKey', lineLost(key), /PEM block 1 \(PRIVATE KEY\) is corrupt/],
      ['certificateChain', store, /encrypted PKCS #12 store; give its passphrase/],
      ['certificateChain', store, /passphrase is wrong/, { passphrase: 's3cret!' }],
      ['certificateChain', store.subarray(0, 300), /PKCS #12 store that cannot be read/],
      ['certificateChain', store.toString(), /decoded as text; read the file as bytes/],
      ['certificateChain', key, /holds a private key, but no certificate/],
      ['certificateChain', ssl.read('n1.csr'), /signing request \(CSR\).*have the CA sign it/],
      ['certificateChain', ssl.run('req -in n1.csr -outform DER'), /signing request/],
      ['certificateChain', ssl.run('pkey -in n1.key -pubout'), /holds a public key/],
      ['certificateChain', ssl.run('pkey -in n1.key -pubout -outform DER'), /holds a public key/],
      ['trustCertificates', root.slice(0, 200), /PEM block 1 .* is truncated/],
      ['trustCertificates', root + root.slice(0, 200) + root, /PEM block 2 .* is truncated/],
      ['trustCertificates', root + root.slice(0, 15), /damaged BEGIN line/],
      ['trustCertificates', root.slice(100), /has no BEGIN line/],
      ['trustCertificates', root + lineLost(root) + root, /PEM block 2 .* is corrupt/],
      ['trustCertificates', root.replace('\nMII', '\n*II'), /is not valid Base64/],
      ['trustCertificates', ssl.run(pkcs7), /openssl pkcs7 -print_certs -in/],
      ['trustCertificates', ssl.run(`${pkcs7} -outform DER`), /pkcs7 -print_certs -inform DER/],
      [
        'trustCertificates',
        Buffer.from('feedfeed00000002', 'hex'),
        /JKS.*keytool -exportcert -rfc/,
      ],
      ['trustCertificates', '<html>404</html>', /holds no certificate/],
      ['trustCertificates', [root], /neither a string nor bytes/],
      ['trustCertificates', undefined, /is missing; mutual TLS needs/],
      ['revocationLists', root, /holds a certificate, but no revocation list/],
      ['revocationLists', lists.slice(0, -40), /PEM block 2 .* is truncated/],
      ['revocationLists', lineLost(lists), /PEM block 1 .* is corrupt/],
    ];
    for (const [option, content, expected, more] of rows) {
      it(`${option}: ${expected.source}`, () => {
        assert.throws(
          () => load({ [option]: content, ...more }),
          (error) => {
            assert.ok(error instanceof TlsConfigurationError);
            assert.match(error.message, new RegExp(`^tls\\.${option} .*; \\w`));
            assert.match(error.message, expected);
            assert.doesNotMatch(error.message, /s3cret/);
            return true;
          },
        );
      });
    }
  });

  describe('material that loads is checked', () => {
    const check = (change: Partial<TlsOptions>, days = 0) =>
      checkTls(load(change), { accepts: true, connects: true }, Date.now() + days * DAY_MS);
    const errorsOf = (change: Partial<TlsOptions>, days = 0) =>
      check(change, days).errors.join('\n');
    const CLEAN = { errors: [], warnings: [], revoked: undefined };

    it('and passes when nothing is wrong', () => {
      assert.deepEqual(check({ revocationLists: lists }), CLEAN);
    });

    it('for its period of validity', () => {
      assert.match(errorsOf({}, 4), /certificateChain .*"CN=n1" that expired on 2\d{3}-/);
      assert.match(errorsOf({}, -1), /certificateChain .*"CN=n1" that is not valid until 2\d{3}-/);
      assert.match(errorsOf({}, 10), /trustCertificates .*"CN=root" that expired on/);
    });

    it('for a root among the trusted CAs', () => {
      assert.match(errorsOf({ trustCertificates: chain }), /holds no root CA, only "CN=n1"/);
    });

    it('for a chain that the other members can verify', () => {
      const { errors, warnings } = check({ certificateChain: ssl.read('n1.pem') });
      assert.deepEqual(errors, []);
      assert.match(warnings.join(), /does not lead to a CA .* add its intermediate CAs/);
    });

    it('for a current revocation list of each CA', () => {
      const short = ssl.revoke('root', [], '-crldays 1') + ssl.revoke('issuing', []);
      assert.match(errorsOf({ revocationLists: short }, 2), /list of "CN=root" that expired on/);
      assert.equal(errorsOf({ revocationLists: short + lists }, 2), '');
      const ofRoot = ssl.revoke('root', []);
      assert.match(errorsOf({ revocationLists: ofRoot }), /no list signed by "CN=issuing"/);
      const trustCertificates = ssl.read('root.pem', 'other.pem');
      const { errors, warnings } = check({ trustCertificates, revocationLists: lists });
      assert.deepEqual(errors, []);
      assert.match(warnings.join(), /no list signed by "CN=other"/);
    });

    it('with lists of any common signature scheme, and in DER', () => {
      ssl.issue('ed', { by: 'ed', extensions: CA, algorithm: '-algorithm ED25519' });
      ssl.write('pss.crl', ssl.revoke('other', [], '-crldays 5 -sigopt rsa_padding_mode:pss'));
      const cases = [
        ['ed', ssl.revoke('ed', [])],
        ['other', ssl.revoke('other', [], '-crldays 20000 -md sha384')],
        ['other', ssl.run('crl -in pss.crl -outform DER')],
      ] as const;
      for (const [ca, revocationLists] of cases) {
        const tls = { trustCertificates: ssl.read(`${ca}.pem`), revocationLists, mutual: false };
        assert.deepEqual(
          checkTls(loadTls(tls, 'client'), { accepts: false, connects: true }),
          CLEAN,
        );
      }
    });

    it('for its own revocation', () => {
      const revocationLists = ssl.revoke('root', ['issuing']) + ssl.revoke('issuing', []);
      assert.match(String(check({ revocationLists }).revoked), /is revoked by tls.revocationLists/);
    });
  });
});
