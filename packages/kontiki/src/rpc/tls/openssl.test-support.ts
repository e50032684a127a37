import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const NEEDS_OPENSSL = {
  skip: spawnSync('openssl', ['version']).error !== undefined && 'there is no openssl',
};
export const CA = 'basicConstraints=critical,CA:TRUE';
export const MEMBER = 'subjectAltName=IP:127.0.0.1\nextendedKeyUsage=serverAuth,clientAuth';
const EC = '-algorithm EC -pkeyopt ec_paramgen_curve:P-256';

interface Issue {
  readonly by: string;
  readonly extensions: string;
  /** The common name. Default: the name of the files. */
  readonly subject?: string;
  /** Takes the key of another certificate, as cross-signing does. */
  readonly keyOf?: string;
  readonly algorithm?: string;
  readonly days?: number;
}

/** Test material in a temporary folder, written by the `openssl` command as users get it. */
export class OpenSsl {
  readonly #folder = mkdtempSync(join(tmpdir(), 'kontiki-openssl-'));

  /** Returns what the command prints. */
  run(command: string): Buffer {
    return execFileSync('openssl', command.split(' '), { cwd: this.#folder, stdio: 'pipe' });
  }

  /** The files, concatenated. */
  read(...files: string[]): string {
    return files.map((file) => readFileSync(join(this.#folder, file), 'utf8')).join('');
  }

  write(file: string, text: string): void {
    writeFileSync(join(this.#folder, file), text);
  }

  /** Writes NAME.key, NAME.csr and NAME.pem; `by: name` is self-signed. */
  issue(name: string, { by, extensions, subject = name, keyOf, algorithm, days = 9 }: Issue): void {
    if (keyOf === undefined) this.run(`genpkey ${algorithm ?? EC} -out ${name}.key`);
    else this.write(`${name}.key`, this.read(`${keyOf}.key`));
    // Without key identifiers, the name alone links a certificate to its issuer.
    this.write('ext', `${extensions}\nsubjectKeyIdentifier=none\nauthorityKeyIdentifier=none\n`);
    this.run(`req -new -key ${name}.key -subj /CN=${subject} -out ${name}.csr`);
    const signer = by === name ? `-key ${name}.key` : `-CA ${by}.pem -CAkey ${by}.key`;
    this.run(`x509 -req -in ${name}.csr -days ${days} -extfile ext ${signer} -out ${name}.pem`);
  }

  /** A revocation list of `ca` that names these certificates. */
  revoke(ca: string, names: readonly string[], flags = '-crldays 5'): string {
    this.write('index', '');
    this.write('conf', '[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=default\n');
    const command = `ca -config conf -cert ${ca}.pem -keyfile ${ca}.key`;
    for (const name of names) this.run(`${command} -revoke ${name}.pem`);
    return this.run(`${command} -gencrl ${flags}`).toString();
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true });
  }
}
