/** Finds the certificate authorities that this machine trusts, where Go and so MinIO finds them. */
import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { join } from 'kontiki/internal';
import type { Variables } from './proxies.js';

const SYSTEM_FILES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const SYSTEM_FOLDERS = ['/etc/ssl/certs', '/etc/pki/tls/certs'];
const OF_KUBERNETES = '/var/run/secrets/kubernetes.io/serviceaccount/ca.crt';
const MAX_FILE_BYTES = 4 * 1024 * 1024;
const MAX_FILES_IN_FOLDER = 2000;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[\w+/=\s]+-----END CERTIFICATE-----/g;

/** Gets each path that exists and cannot be read. */
type OnError = (path: string, error: unknown) => void;

/** The certificates in these files, and in the files of these folders, in PEM and each once. */
export async function certificatesIn(
  paths: readonly string[],
  onError: OnError,
): Promise<string[]> {
  const found = new Set<string>();
  const seen = new Set<string>();
  const visit = async (path: string, isTop: boolean): Promise<void> => {
    try {
      const real = await realpath(path);
      if (seen.has(real)) return;
      seen.add(real);
      const stats = await stat(real);
      const names = isTop && stats.isDirectory() ? await readdir(real) : [];
      for (const name of names.slice(0, MAX_FILES_IN_FOLDER)) await visit(join(path, name), false);
      if (!stats.isFile() || stats.size > MAX_FILE_BYTES) return;
      for (const pem of (await readFile(real, 'latin1')).match(CERTIFICATE) ?? []) found.add(pem);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code !== 'ENOENT' && code !== 'ENOTDIR') onError(path, error);
    }
  };
  for (const path of paths) await visit(path, true);
  return [...found];
}

/** Where the machine keeps its authorities. `SSL_CERT_FILE` and `SSL_CERT_DIR` replace them. */
export function systemPaths(variables: Variables): string[] {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: folders, NODE_EXTRA_CA_CERTS: extra } = variables;
  return [
    ...(file ? [file] : SYSTEM_FILES),
    ...(folders
      ? folders.split(process.platform === 'win32' ? ';' : ':').filter(Boolean)
      : SYSTEM_FOLDERS),
    ...(extra ? [extra] : []),
    OF_KUBERNETES,
  ];
}
