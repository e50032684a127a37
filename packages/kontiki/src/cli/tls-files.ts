import { closeSync, openSync, readSync } from 'node:fs';
import { TLS_SOURCE_BYTES_MAX } from '../rpc/tls/source.js';
import type { TlsOptions } from '../rpc/transport.js';
import { badArgument, CliError, reasonOf } from './cli-error.js';

/** The files that the TLS options name. */
export interface TlsFiles {
  readonly tlsCa?: string | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsKey?: string | undefined;
  readonly tlsCrl?: string | undefined;
  readonly tlsPassphraseFile?: string | undefined;
  readonly tlsCaPassphraseFile?: string | undefined;
}

/** Every option also has an environment variable; see `variableOf`. */
export const TLS_FILE_OPTIONS: readonly (readonly [keyof TlsFiles, flag: string, help: string])[] =
  [
    ['tlsCa', '--tls-ca', "CAs that may sign the other end's certificate (PEM, DER or PKCS #12)"],
    ['tlsCert', '--tls-cert', 'our certificate and its intermediate CAs, or a PKCS #12 keystore'],
    ['tlsKey', '--tls-key', 'the key of our certificate, or the same keystore'],
    ['tlsCrl', '--tls-crl', 'revocation lists, one for each CA'],
    [
      'tlsPassphraseFile',
      '--tls-passphrase-file',
      'passphrase of the key or keystore; or set KONTIKI_TLS_PASSPHRASE to it',
    ],
    [
      'tlsCaPassphraseFile',
      '--tls-ca-passphrase-file',
      'passphrase of the truststore, if it differs; or set KONTIKI_TLS_CA_PASSPHRASE to it',
    ],
  ];

export function variableOf(flag: string): string {
  return `KONTIKI_${flag.slice(2).toUpperCase().replaceAll('-', '_')}`;
}

const CHUNK_BYTES = 65_536;

/** Reads pipes too, whose size is not known beforehand. */
function readBounded(file: string): Buffer {
  const descriptor = openSync(file, 'r');
  try {
    const chunks: Buffer[] = [];
    for (let size = 0; size <= TLS_SOURCE_BYTES_MAX; ) {
      const chunk = Buffer.alloc(CHUNK_BYTES);
      const count = readSync(descriptor, chunk);
      if (count === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(chunk.subarray(0, count)));
      size += count;
    }
    throw new RangeError(`larger than ${TLS_SOURCE_BYTES_MAX} bytes`);
  } finally {
    closeSync(descriptor);
  }
}

/** `isSecret`: the name may be the secret itself, given by mistake, so it is never printed. */
function read(flag: string, file: string, isSecret = false): Buffer {
  if (file.includes('-----BEGIN') || /^(?:LS0t|MI)[\w+/=\s]{100,}$/.test(file)) {
    throw badArgument(`${flag} takes the name of a file, not its content; save it in a file`);
  }
  try {
    return readBounded(file);
  } catch (error) {
    const reason = reasonOf(error);
    const message = isSecret
      ? `cannot read the file of ${flag}: ${reason.replaceAll(file, '…')}`
      : `cannot read ${flag} ${file}: ${reason}`;
    const nextStep = 'name a file that this user can read';
    // Not a bad argument: the file may be there soon, and a service manager should try again.
    throw new CliError(`${message}; ${nextStep}`, undefined, isSecret ? {} : { cause: error });
  }
}

/** The first line of the file, as OpenSSL takes it, or else the variable. */
function passphraseOf(flag: string, file: string | undefined) {
  if (file === undefined) {
    const variable = variableOf(flag.replace(/-file$/, ''));
    const value = process.env[variable] || undefined;
    return { value, name: value === undefined ? `${flag} or ${variable}` : variable };
  }
  const bytes = read(flag, file, true);
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)] ?? 'utf-8';
  const [value] = new TextDecoder(encoding).decode(bytes).split(/\r?\n/);
  return { value, name: `${flag} ${file}` };
}

/**
 * Reads the files; undefined is plain text. TLS is mutual with a CA, a certificate and a key. The
 * server or client that gets the result validates it. Throws CliError.
 */
export function tlsOf(options: TlsFiles): TlsOptions | undefined {
  const { tlsCa, tlsCert, tlsKey, tlsCrl, tlsPassphraseFile, tlsCaPassphraseFile } = options;
  if (tlsCrl !== undefined && tlsCa === undefined) throw badArgument('--tls-crl needs --tls-ca');
  if (tlsCa === undefined && tlsCert === undefined && tlsKey === undefined) {
    if (tlsPassphraseFile === undefined && tlsCaPassphraseFile === undefined) return undefined;
    throw badArgument('a TLS passphrase needs --tls-ca, --tls-cert and --tls-key');
  }
  if ((tlsCert === undefined) !== (tlsKey === undefined)) {
    throw badArgument('--tls-cert and --tls-key must be given together');
  }
  const passphrase = passphraseOf('--tls-passphrase-file', tlsPassphraseFile);
  const trustPassphrase = passphraseOf('--tls-ca-passphrase-file', tlsCaPassphraseFile);
  const nameOf = (flag: string, file = '') => `${flag} ${file}`.trim();
  return {
    ...(tlsCrl === undefined ? {} : { revocationLists: read('--tls-crl', tlsCrl) }),
    ...(tlsCa === undefined ? {} : { trustCertificates: read('--tls-ca', tlsCa) }),
    ...(tlsCert === undefined ? {} : { certificateChain: read('--tls-cert', tlsCert) }),
    ...(tlsKey === undefined ? {} : { privateKey: read('--tls-key', tlsKey) }),
    ...(passphrase.value === undefined ? {} : { passphrase: passphrase.value }),
    ...(trustPassphrase.value === undefined ? {} : { trustPassphrase: trustPassphrase.value }),
    sourceNames: {
      trustCertificates: nameOf('--tls-ca', tlsCa),
      certificateChain: nameOf('--tls-cert', tlsCert),
      privateKey: nameOf('--tls-key', tlsKey),
      revocationLists: nameOf('--tls-crl', tlsCrl),
      passphrase: passphrase.name,
      trustPassphrase: trustPassphrase.name,
    },
    mutual: tlsCa !== undefined && tlsCert !== undefined,
  };
}
