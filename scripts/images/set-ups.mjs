/** Set-ups as people write them for MinIO, with only the image changed, and our own. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { parse } from 'yaml';
import { REPOSITORY } from '../lib/files.mjs';
import { ROOT, Trial } from './trial.mjs';

const read = (path) => readFileSync(join(REPOSITORY, path), 'utf8');
const check = (...test) => ({
  healthcheck: { test: test.length > 1 ? ['CMD', ...test] : test[0] },
});
const LIVE = check('curl', '-f', 'http://localhost:9000/minio/health/live');
const READY = check('mc', 'ready', 'local');
const SERVER = { command: 'server /data --console-address ":9001"', volumes: ['data:/data'] };
const statusOf = (url, options = '') => `curl -so /dev/null -w '%{http_code} ' ${options} ${url}`;

/**
 * Each is a `service`, and what is `expected` of it if that is not the user 1000, HTTP on port 9000
 * and no buckets. `before` prepares the project's folder, and `also` checks more while it runs.
 */
const SET_UPS = {
  'a named volume, curl, and the console by a host name': {
    service: {
      ...SERVER,
      ...LIVE,
      environment: { ...ROOT, MINIO_BROWSER_REDIRECT_URL: 'http://nas.example:9001' },
    },
    async also(trial) {
      const hosts = ['nas', 'other'].map((name) => `-H 'Host: ${name}.example:9001'`);
      const lines = hosts.map((host) => statusOf('$HOST:9001', host));
      assert.equal(await trial.sh(lines.join('\n')), '200 403');
      const ipv6 = await trial.container.exec(
        'curl',
        '-fs',
        'http://[::1]:9000/minio/health/cluster',
      );
      assert.equal(ipv6.status, 0);
    },
  },
  'a folder that Docker creates, `minio server`, and `mc ready local`': {
    service: { command: 'minio server /data', volumes: ['./objects:/data'], ...READY },
    async also({ container }) {
      assert.equal((await container.exec('mc', 'mb', '-p', 'local/trial')).status, 0);
      const more = await container.exec('mc', 'admin', 'info', 'local');
      assert.equal(more.status, 1);
      assert.match(more.text, /this is not MinIO's client, but a stand-in/);
      assert.equal((await container.exec('mc', 'ready', 'play')).status, 1);
      const absent = await container.exec(
        'mc',
        'alias',
        'set',
        'a',
        'http://localhost:1',
        'b',
        'c',
      );
      assert.equal(absent.status, 1);
      const waiting = ['env', 'MC_HOST_a=http://localhost:1', 'timeout', '1', 'mc', 'ready', 'a'];
      assert.equal((await container.exec(...waiting)).status, 124);
      const { text } = await container.exec('sh', '-lc', 'kontiki-objectstore ls');
      assert.match(text, /trial/);
    },
  },
  'a shell as the entry point, which makes a bucket with mkdir': {
    service: {
      entrypoint: 'sh',
      command: `-c 'mkdir -p /data/traces && minio server --address ":9000" /data'`,
      volumes: ['./objects:/data'],
      ...check('curl -f http://127.0.0.1:9000/minio/health/ready || exit 1'),
    },
    expected: { buckets: ['traces'] },
    async also(trial) {
      await trial.down();
      const command = ['sh', '-c', 'mkdir -p /data/traces /data/backups && minio server /data'];
      await trial.up({ command, volumes: ['./objects:/data'] });
      assert.deepEqual(await trial.buckets(), ['backups', 'traces', 'trial']);
      await trial.get();
    },
  },
  'a script of several lines, the former names of the keys, and /dev/tcp': {
    service: {
      entrypoint: [
        'sh',
        '-euc',
        'mkdir -p /data/blocks\nmkdir -p /data/rules && \\\nminio server /data\n',
      ],
      environment: {
        MINIO_ACCESS_KEY: ROOT.MINIO_ROOT_USER,
        MINIO_SECRET_KEY: ROOT.MINIO_ROOT_PASSWORD,
        MINIO_UPDATE: 'off',
      },
      volumes: ['./.data/minio:/data'],
      ...check(': > /dev/tcp/127.0.0.1/9000'),
    },
    expected: { buckets: ['blocks', 'rules'] },
  },
  'a volume at /export, an older path of the program, and an alias in the health check': {
    service: {
      entrypoint: [
        '/bin/bash',
        '-c',
        'mkdir -p /export/app; /opt/bin/minio server --address :8484 /export',
      ],
      volumes: ['./export:/export'],
      ...check('mc alias set h http://localhost:8484 $$MINIO_ROOT_USER secret && mc ready h'),
    },
    expected: { port: 8484, buckets: ['app'] },
  },
  'a named volume at /data/minio, and `mc ping`': {
    service: {
      command: ['minio', '--quiet', 'server', '/data/minio', '--console-address', ':8900'],
      volumes: ['data:/data/minio'],
      ...check('mc ping local --count 1'),
    },
  },
  'a relative directory, which lies in the volume': {
    service: { command: 'server data', volumes: ['./objects:/data'] },
    also: (trial) => trial.sh('test -f objects/node.json'),
  },
  'four drives, with a bucket by mkdir': {
    service: {
      entrypoint: ['sh', '-c', 'mkdir -p /data1/media && exec minio server /data{1...4}'],
      volumes: [1, 2, 3, 4].map((n) => `drive${n}:/data${n}`),
      ...READY,
    },
    expected: { buckets: ['media'] },
    also: (trial) => trial.sh('for n in 1 2 3 4; do test -f drive$n/disk.json; done'),
  },
  'certificates in the default folder, which only root can read': {
    before: (trial) => trial.writeCertificate('certs'),
    service: {
      command: 'server /data --address :443',
      volumes: ['data:/data', `./certs:${join('/root', '.minio/certs')}:ro`],
      ...check('curl', '-kf', 'https://localhost/minio/health/live'),
    },
    expected: { scheme: 'https', port: 443 },
  },
  "the line of MinIO's chart, without certificates": {
    before: (trial) => trial.sh('install --directory --group=1000 --mode=2775 export'),
    service: {
      entrypoint: [
        ...['/bin/sh', '-ce'],
        '/usr/bin/docker-entrypoint.sh minio server /export -S /etc/minio/certs/ --address :9000',
      ],
      user: '1000:1000',
      volumes: ['./export:/export'],
    },
    also: ({ container }) => assert.match(container.output, /the node serves plain HTTP/),
  },
  'a flag for certificates before the word server': {
    before: (trial) => trial.writeCertificate('certs'),
    service: {
      command: '--certs-dir /certs server /data',
      environment: { ...ROOT, MC_HOST_local: 'https://a:b@localhost:9000' },
      volumes: ['./certs:/certs:ro'],
      ...check('mc', 'ready', 'local', '--insecure'),
    },
    expected: { scheme: 'https' },
  },
  "no command, with the variables and the folder of Bitnami's image": {
    service: {
      environment: { ...ROOT, MINIO_DEFAULT_BUCKETS: 'examples', MINIO_API_PORT_NUMBER: '3902' },
      volumes: ['./objects:/bitnami/minio/data'],
      ...READY,
    },
    expected: { port: 3902, buckets: ['examples'] },
    also: (trial) => trial.sh('test -f objects/node.json; curl -fs $HOST:9001'),
  },
  "no command, with MinIO's variables": { service: { volumes: ['data:/data'], ...LIVE } },
  "Docker's secrets, and a file of variables that names the drive": {
    before(trial) {
      trial.write('secrets/password', `${ROOT.MINIO_ROOT_PASSWORD}\n`);
      const lines = [`MINIO_ROOT_USER=${ROOT.MINIO_ROOT_USER}`, 'MINIO_VOLUMES="/mnt/data"'];
      trial.write('config.env', lines.join('\n'));
    },
    service: {
      command: 'server --console-address :9001',
      environment: {
        MINIO_CONFIG_ENV_FILE: '/etc/config.env',
        MINIO_ROOT_PASSWORD_FILE: 'password',
      },
      volumes: ['data:/mnt/data', './config.env:/etc/config.env', './secrets:/run/secrets:ro'],
    },
  },
  'any --user, a named volume, a read-only root and no capabilities': {
    service: { ...SERVER, ...READY, user: '4321', read_only: true, cap_drop: ['ALL'] },
    expected: { uid: 4321 },
    async also({ container }) {
      assert.match((await container.exec('touch', '/tmp/file')).text, /Read-only file system/);
    },
  },
  'a read-only root, and a folder that Docker creates': {
    service: { ...SERVER, ...LIVE, volumes: ['./objects:/data'], read_only: true },
  },
  "a folder of the machine's user, who stays its owner": {
    before: (trial) => trial.sh('install --directory --owner=501 --group=20 --mode=700 objects'),
    service: { ...SERVER, volumes: ['./objects:/data'] },
    expected: { uid: 501 },
    also: async (trial) => assert.equal(await trial.sh('find objects ! -uid 501'), ''),
  },
  'a store that root has written, which is handed over once': {
    service: {
      command: 'server /data/d{1...2}',
      environment: { ...ROOT, KONTIKI_RUN_AS: 'root' },
      volumes: ['./objects:/data'],
      cap_drop: ['ALL'],
    },
    expected: { uid: 0 },
    async also(trial) {
      await trial.down();
      const volumes = ['./objects:/data'];
      const command = 'restore --disk /data/d1 --disk /data/d2 --yes';
      const restore = await trial.start({ command, volumes });
      assert.equal(await restore.ended, 0, restore.output);
      assert.equal(await trial.sh('find objects/* ! -uid 1000'), '');
      await trial.up({ command: 'server /data/d{1...2}', volumes });
      await trial.get();
    },
  },
  'a job that sets up a user with `mc admin`': {
    service: { ...SERVER, ...READY },
    async also(trial) {
      const rights = { Effect: 'Allow', Action: ['s3:*'], Resource: ['arn:aws:s3:::app/*'] };
      trial.write('policy.json', JSON.stringify({ Version: '2012-10-17', Statement: [rights] }));
      await trial.sh(`mc mb s3/app; mc admin user add s3 app-user app-secret
        mc admin policy create s3 of-app policy.json
        mc admin policy attach s3 of-app --user app-user
        mc alias set app $S3 app-user app-secret; mc cp --quiet object app/app/object
        if mc cat app/trial/object; then exit 1; fi`);
      await trial.get('app');
      const { text } = await trial.container.exec('kontiki-objectstore', 'key', 'list');
      assert.match(text, /^app-user /m);
    },
  },
  "no command and none of MinIO's variables, as before": {
    service: {
      environment: {
        KONTIKI_ACCESS_KEY: ROOT.MINIO_ROOT_USER,
        KONTIKI_SECRET_KEY: ROOT.MINIO_ROOT_PASSWORD,
        MINIO_SERVICE_PORT: '9000',
      },
      volumes: ['data:/data'],
    },
    expected: { port: 9878 },
  },
};

async function runSetUp(t, { before, service, expected = {}, also }) {
  const trial = await Trial.create(t);
  await before?.(trial);
  await trial.up(service, expected);
  assert.deepEqual(await trial.buckets(), expected.buckets ?? []);
  await trial.put();
  await trial.get();
  await also?.(trial);
  await trial.down();
}

/** Starts the services of one of our Compose files, and waits for their health checks. */
async function composeUp(project, path, environment) {
  const services = Object.entries(parse(read(path), { merge: true }).services);
  for (const [name] of services) project.addressOf(name);
  const containers = [];
  for (const [name, one] of services)
    containers.push(await project.start(name, { ...one, environment }));
  for (const one of containers) await one.until(() => /\bready\b/.test(one.output));
  for (const one of containers) await one.untilHealthy();
  return containers;
}

async function checkExitStatuses(t) {
  const trial = await Trial.create(t);
  for (const [service, status, text] of [
    [{ command: '--version' }, 0, /^\d+\.\d+\.\d+$/m],
    [{ command: 'minio server /data --sftp address=:22' }, 2, /serves no SFTP/],
    [{ ...SERVER, cap_drop: ['ALL'] }, 2, /--user 1000:1000\), or set KONTIKI_RUN_AS=root/],
    [{ ...SERVER, user: '4321', volumes: ['./of-root:/data'] }, 2, /Name a writable one/],
  ]) {
    const container = await trial.start(service);
    assert.equal(await container.ended, status, container.output);
    assert.match(container.output, text);
  }
  // A node that hangs on a drive ends itself in this way, which process 1 cannot.
  const container = await trial.up({ entrypoint: 'minio server /data' });
  const pid = trial.server().field('NSpid').split('\t').at(-1);
  await container.exec('sh', '-c', `kill -KILL ${pid}`);
  assert.notEqual(pid, '1');
  assert.equal(await container.ended, 137);
}

describe('the images', { concurrency: 3, timeout: 1_200_000 }, () => {
  it("the store's Compose file runs three nodes", async (t) => {
    const trial = await Trial.create(t);
    const keys = { KONTIKI_ACCESS_KEY: 'my-key', KONTIKI_SECRET_KEY: 'my-secret' };
    const nodes = await composeUp(trial.project, 'deploy/objectstore/compose.yaml', keys);
    const alias = (name) =>
      `export MC_HOST_${name}=http://my-key:my-secret@${trial.project.addressOf(name)}:9878`;
    await trial.sh(`${alias('store1')}; ${alias('store3')}; seq 20000 > object
      mc cp --quiet object store1/my-bucket; mc cat store3/my-bucket/object | cmp - object`);
    assert.deepEqual(await Promise.all(nodes.map((node) => node.stop())), [0, 0, 0]);
  });

  it("the library's Compose file runs three members", async (t) => {
    const { project } = await Trial.create(t);
    const members = await composeUp(project, 'deploy/compose.yaml');
    assert.match(members[0].processes()[0].field('Uid'), /^1000\t/);
    const status = await members[0].exec('kontiki', 'status', '--peers', 'n2:6000');
    assert.match(status.text, /leader/i);
    assert.deepEqual(await Promise.all(members.map((member) => member.stop())), [0, 0, 0]);
  });

  it('the page on moving from MinIO brings its volume, and leaves its files alone', async (t) => {
    const trial = await Trial.create(t);
    const [, compose] = /^```yaml\n(.*?)^```/ms.exec(read('docs/objectstore/from-minio.md'));
    const service = parse(compose).services.minio;
    // With this mask, only root can read what MinIO writes.
    const versions = await trial.sh(`mkdir objects; seq 200000 > object; umask 077
      export MINIO_UPDATE=off MINIO_BROWSER=off
      export MC_HOST_old=http://$MINIO_ROOT_USER:$MINIO_ROOT_PASSWORD@127.0.0.1:9000
      timeout 170 minio server objects --address 127.0.0.1:9000 > minio.log 2>&1 &
      trap 'kill $!; wait' EXIT
      {
        curl -fs --retry 150 --retry-delay 1 --retry-all-errors 127.0.0.1:9000/minio/health/cluster
        mc mb --with-versioning old/trial
        echo first | mc pipe old/trial/object; mc cp object old/trial/object
        mc admin user add old app-user app-secret
        mc admin policy attach old readwrite --user app-user
      } > set-up.log
      mc ls --versions old/trial`);
    const list = "find objects -name .kontiki -prune -o -printf '%p %U %G %m' ! -path objects";
    const files = `${list} -printf ' %s %T@ %C@\\n'`;
    const before = await trial.sh(files);
    const refused = await trial.start({ ...service, environment: ROOT });
    assert.equal(await refused.ended, 2, refused.output);
    assert.match(refused.output, /KONTIKI_IMPORT_MINIO/);
    for (const start of ['the first start', 'a later start']) {
      await trial.up(service);
      assert.equal(await trial.sh('mc ls --versions s3/trial'), versions, start);
      await trial.sh(`mc alias set app $S3 app-user app-secret
        mc cat app/trial/object | cmp - object`);
      await trial.sh('mc mb --ignore-existing s3/new; mc cp object s3/new');
      await trial.down();
    }
    assert.equal(await trial.sh(files), before);
  });

  for (const [title, setUp] of Object.entries(SET_UPS)) it(title, (t) => runSetUp(t, setUp));

  it('a refusal and a killed server give their exit statuses', checkExitStatuses);
});
