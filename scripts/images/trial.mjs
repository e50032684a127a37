/** What every set-up is asked: is it healthy, is it not root, does it keep an object? */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createCertificateAuthority } from 'kontiki/testing';
import { Project } from './containers.mjs';

export const IMAGE = 'kontiki-objectstore';
export const ROOT = { MINIO_ROOT_USER: 'my-admin', MINIO_ROOT_PASSWORD: 'change-me-now' };

/** The service `minio` of a project, as its users see it. */
export class Trial {
  /** The container that was started last. */
  container;
  #endpoint;

  static async create(t) {
    const trial = new Trial();
    const folder = mkdtempSync(join(tmpdir(), 'kontiki-set-up-'));
    trial.project = await Project.create(folder);
    trial.address = trial.project.addressOf('minio');
    t.after(async () => {
      await trial.project.close();
      rmSync(folder, { recursive: true });
    });
    return trial;
  }

  /** Writes a file of the project that only root can read. */
  write(name, text) {
    const path = join(this.project.folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text, { mode: 0o600 });
  }

  writeCertificate(folder) {
    const authority = createCertificateAuthority('set-up');
    const issued = authority.issue({ commonName: 'minio', ipAddresses: [this.address] });
    this.write('.mc/certs/CAs/ca.crt', authority.certificatePem);
    this.write(`${folder}/public.crt`, issued.certificatePem);
    this.write(`${folder}/private.key`, issued.keyPem);
  }

  /** Runs lines of bash beside the container, where mc has the alias `s3` for it. */
  async sh(script) {
    const MC_HOST_s3 = this.#endpoint?.replace('//', `//${Object.values(ROOT).join(':')}@`) ?? '';
    const env = { ...ROOT, MC_HOST_s3, S3: this.#endpoint ?? '', HOST: this.address };
    const { status, text } = await this.project.attempt(script, env);
    assert.equal(status, 0, `${script}\n${text}\nThe container says:\n${this.container?.output}`);
    return text.trim();
  }

  async start(service) {
    this.container = await this.project.start('minio', {
      image: IMAGE,
      environment: ROOT,
      ...service,
    });
    return this.container;
  }

  /** Starts the service, and checks its health check and the user of its server. */
  async up(service, { scheme = 'http', port = 9000, uid = 1000 } = {}) {
    this.#endpoint = `${scheme}://${this.address}:${port}`;
    const container = await this.start(service);
    await container.until(() => container.output.includes('The object store is ready.'));
    if (service.healthcheck !== undefined) {
      const { status, text } = await container.check();
      assert.equal(status, 0, text);
    }
    const { field } = this.server();
    assert.deepEqual(field('Uid').split('\t'), Array(4).fill(`${uid}`));
    if (uid !== 0) assert.deepEqual([field('CapPrm'), field('Groups')], ['0'.repeat(16), '']);
    return container;
  }

  server() {
    return this.container.processes().find(({ command }) => command[0] === 'node');
  }

  async buckets() {
    return (await this.sh('mc ls s3')).match(/\S+(?=\/$)/gm) ?? [];
  }

  /** The object is too large to be kept in the metadata. */
  async put(bucket = 'trial') {
    await this.sh(`seq 20000 > object; mc mb --ignore-existing s3/${bucket}
      mc cp --quiet object s3/${bucket}/object`);
  }

  async get(bucket = 'trial') {
    await this.sh(`mc cat s3/${bucket}/object | cmp - object`);
  }

  async down() {
    assert.equal(await this.container.stop(), 0, this.container.output);
  }
}
