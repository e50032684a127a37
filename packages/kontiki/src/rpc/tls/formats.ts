/** Recognizes the format of a TLS option by its content, and turns it into PEM blocks. */
import { createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { unusable } from './errors.js';
import { asciiTextOf, isBase64, type PemBlock, pemBlocksOf, pemOf } from './pem.js';
import { pkcs12BlocksOf } from './pkcs12.js';
import { type Source, TLS_SOURCE_BYTES_MAX } from './source.js';

/** How binary formats begin, in hex. */
const SEQUENCE = '30(?:[0-7].|80|81..|82....|83......|84........)';
const DER = /^30(?:8[0-4]|[0-7].(?:02|30))/;
const PKCS12 = new RegExp(`^${SEQUENCE}020103${SEQUENCE}06092a864886f70d0107`);
const PKCS7 = new RegExp(`^${SEQUENCE}06092a864886f70d010702`);
const ENCRYPTED_PKCS8 = new RegExp(`^${SEQUENCE}${SEQUENCE}06..2a864886f70d01(?:05|0c)`);
const JAVA_KEYSTORE = /^(?:feedfeed|cececece)/;
/** The start of a SEQUENCE whose length was replaced by U+FFFD when it was decoded as UTF-8. */
const BINARY_AS_TEXT = /^30efbfbd/;

const FORMATS = 'give a PEM, DER or PKCS #12 file';

/** Throws TlsConfigurationError when the source is in no format that can be read. */
export function blocksOf(source: Source): PemBlock[] {
  const { name, content } = source;
  if (typeof content !== 'string' && !ArrayBuffer.isView(content)) {
    throw unusable(name, 'is neither a string nor bytes', 'give the content of one file');
  }
  const bytes = Buffer.from(content);
  if (bytes.length > TLS_SOURCE_BYTES_MAX) {
    throw unusable(name, `is larger than ${TLS_SOURCE_BYTES_MAX} bytes`, FORMATS);
  }
  if (bytes.toString('latin1').trim() === '') {
    throw unusable(name, 'is empty', 'check the step that writes it');
  }
  const blocks = decode(bytes, source);
  if (blocks.length > 0) return blocks;
  // Kubernetes secrets and cloud consoles show files in Base64.
  const base64 = asciiTextOf(bytes).replace(/\s/g, '');
  const decoded = isBase64(base64) ? decode(Buffer.from(base64, 'base64'), source) : [];
  if (decoded.length > 0) return decoded;
  if (typeof content === 'string' && /^[^\n]{1,255}\.\w{1,10}$/.test(content)) {
    throw unusable(name, 'looks like a file name', 'give the content of the file');
  }
  throw unusable(name, 'holds no certificate, key or revocation list', FORMATS);
}

function decode(bytes: Buffer, source: Source): PemBlock[] {
  const { name } = source;
  const head = bytes.toString('hex', 0, 32);
  if (PKCS12.test(head)) return pkcs12BlocksOf(bytes, source);
  if (JAVA_KEYSTORE.test(head)) {
    throw unusable(
      name,
      'is a Java keystore in the JKS or JCEKS format, which cannot be read',
      'convert it with `keytool -importkeystore -srckeystore FILE -destkeystore FILE.p12 ' +
        '-deststoretype pkcs12`, or export a CA with `keytool -exportcert -rfc -keystore FILE ' +
        '-alias ALIAS -file ca.pem`',
    );
  }
  if (PKCS7.test(head)) throw pkcs7Error(name, '-inform DER ');
  if (BINARY_AS_TEXT.test(head)) {
    throw unusable(name, 'is binary data that was decoded as text', 'read the file as bytes');
  }
  if (DER.test(head)) return derBlocksOf(bytes, name);
  const blocks = pemBlocksOf(asciiTextOf(bytes), name);
  if (blocks.some(({ label }) => label === 'PKCS7' || label === 'CMS')) throw pkcs7Error(name, '');
  return blocks;
}

function pkcs7Error(name: string, flags: string): Error {
  const command = `openssl pkcs7 -print_certs ${flags}-in FILE -out FILE.pem`;
  return unusable(name, 'is in the PKCS #7 format', `convert it with \`${command}\``);
}

/** DER has no labels: each parser is tried in turn. Certificates may follow one another. */
function derBlocksOf(bytes: Buffer, name: string): PemBlock[] {
  const blocks: PemBlock[] = [];
  for (let rest = bytes; rest.toString('latin1').trim() !== ''; ) {
    const { label, der } = derItemOf(rest, name);
    const position = `DER item ${blocks.length + 1}`;
    blocks.push({ label, text: pemOf(label, der.toString('base64')), position });
    rest = label === 'CERTIFICATE' ? rest.subarray(der.length) : Buffer.alloc(0);
  }
  return blocks;
}

function derItemOf(key: Buffer, name: string): { readonly label: string; readonly der: Buffer } {
  if (ENCRYPTED_PKCS8.test(key.toString('hex', 0, 32))) {
    return { label: 'ENCRYPTED PRIVATE KEY', der: key };
  }
  const privateKey = (type: 'pkcs8' | 'pkcs1' | 'sec1') => () =>
    createPrivateKey({ key, format: 'der', type }).export({ format: 'der', type: 'pkcs8' });
  const unchanged = (parse: () => unknown) => () => {
    parse();
    return key;
  };
  const crl = pemOf('X509 CRL', key.toString('base64'));
  const parsers: readonly (readonly [string, () => Buffer])[] = [
    ['CERTIFICATE', () => new X509Certificate(key).raw],
    ['PRIVATE KEY', privateKey('pkcs8')],
    ['PRIVATE KEY', privateKey('pkcs1')],
    ['PRIVATE KEY', privateKey('sec1')],
    ['X509 CRL', unchanged(() => createSecureContext({ ca: [], crl }))],
    ['PUBLIC KEY', unchanged(() => createPublicKey({ key, format: 'der', type: 'spki' }))],
  ];
  const failures: unknown[] = [];
  for (const [label, parse] of parsers) {
    try {
      return { label, der: parse() };
    } catch (error) {
      failures.push(error);
    }
  }
  throw unusable(
    name,
    'holds DER data that is truncated, or is no certificate, key or revocation list',
    'export it again, whole; a signing request must first be signed by the CA',
    new AggregateError(failures),
  );
}
