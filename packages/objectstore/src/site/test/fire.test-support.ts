/**
 * A store is destroyed while restic and Barman write to it. On a store made from its copy,
 * both must find their backups whole. After a hand-over, rclone must find every file.
 * Run it with `npm run test:s3-clients -- site-fire`.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { after, test } from 'node:test';
import { join } from 'kontiki/internal';
import { reservePorts } from '../../node/ports.js';
import { shellIn } from '../../s3/test/clients/programs.test-support.js';
import { COMMAND_PATH } from '../../testing/node-process.js';

const folder = mkdtempSync(join(tmpdir(), 'kontiki-fire-'));
const [old, fresh] = [await reservePorts(), await reservePorts()];
after(async () => {
  await Promise.all([old.release(), fresh.release()]);
  rmSync(folder, { recursive: true });
});

const endpointOf = ({ port }: typeof old): string => `http://127.0.0.1:${port + 8}`;
const at = (ports: typeof old) => ({
  KONTIKI_NODE: `127.0.0.1:${ports.port}`,
  RESTIC_REPOSITORY: `s3:${endpointOf(ports)}/files`,
  BARMAN: `--endpoint-url ${endpointOf(ports)} s3://database main`,
  ENDPOINT: endpointOf(ports),
});
const { sh, start } = shellIn(
  folder,
  {
    ...at(old),
    STORE: `node ${COMMAND_PATH}`,
    AWS_ACCESS_KEY_ID: 'backups',
    AWS_SECRET_ACCESS_KEY: 'backups-secret',
    AWS_DEFAULT_REGION: 'us-east-1',
    RESTIC_PASSWORD: 'password',
    PGHOST: folder,
    PGUSER: 'postgres',
    // PostgreSQL refuses to run as root.
    UNPRIVILEGED:
      process.getuid?.() === 0 ? 'unshare --user --map-user=65534 --map-group=65534' : '',
  },
  300_000,
);

async function startStore(name: string, { port }: typeof old, more = '') {
  const flags = `--dir ${name} --port ${port} --s3-port ${port + 8} --no-console ${more}`;
  const script = `echo $$ > ${name}.pid; exec $STORE start ${flags}`;
  const store = start(`bash -c '${script}'`);
  await store.until(() => store.output().includes('is ready'));
  return store;
}

async function startDatabase(name: string, env = {}) {
  const database = start(
    `$UNPRIVILEGED postgres -D ${name} -k "$PGHOST" -c listen_addresses=`,
    env,
  );
  await database.until(() => /ready to accept connections/.test(database.output()));
  return database;
}

const numberFrom = async (script: string, env = {}): Promise<number> =>
  Number(await sh(script, env));

test('restic and PostgreSQL are restored after their store burnt as they wrote', async (t) => {
  const store = await startStore('old', old, '--bucket files,database');
  await sh(`mkdir copy files; echo backups-secret > secret
    $STORE key create admin --id backups --secret-file secret
    $STORE site set copy --key-file copy.key --every 1s
    restic init
    $UNPRIVILEGED initdb -D live -U postgres --no-sync
    echo "archive_mode = on" >> live/postgresql.conf
    echo "archive_command = 'barman-cloud-wal-archive --gzip $BARMAN %p'" >> live/postgresql.conf`);
  const database = await startDatabase('live');
  t.after(() => Promise.all([store.stop(), database.stop()]));
  await sh(`psql -c 'create table counted (n serial)'
    barman-cloud-backup --gzip --immediate-checkpoint $BARMAN`);
  const loop = (body: string) =>
    start(`bash -c 'trap "kill \\$!; exit" TERM; while :; do ${body} & wait $!; done'`);
  const writers = [
    loop('head -c 3000000 /dev/urandom > files/$RANDOM; restic backup files'),
    loop(
      'sleep 0.5; psql -c "insert into counted select from generate_series(1, 100)" ' +
        '-c "select pg_switch_wal()"',
    ),
  ];
  t.after(() => Promise.all(writers.map((writer) => writer.stop())));
  const rows = await numberFrom('sleep 5; psql -Atc "select count(*) from counted"');
  const segment = (await sh('psql -Atc "select pg_walfile_name(pg_current_wal_lsn())"')).trim();
  const query = `select (last_archived_wal >= '${segment}')::int from pg_stat_archiver`;
  const isArchived = `psql -Atc "${query}"`;
  await database.until(async () => (await numberFrom(isArchived)) === 1);
  const saved = () => writers[0]!.output().match(/(?<=snapshot )\w+(?= saved)/g) ?? [];
  await writers[0]!.until(() => saved().length >= 2);
  const snapshots = saved();
  await sh(
    `$STORE site sync; sleep 3
    kill -KILL $(cat old.pid); kill -QUIT $(head -1 live/postmaster.pid)`,
  );
  await Promise.all([...writers, store, database].map((one) => one.stop()));
  await sh('rm -rf old live');

  const restored = await startStore('new', fresh);
  t.after(() => restored.stop());
  const env = at(fresh);
  await sh('$STORE site follow copy --key-file copy.key; $STORE site promote; $STORE fsck', env);
  // The backup that was running has left its lock.
  assert.match(
    await sh('restic unlock --remove-all; restic check --read-data', env),
    /no errors were found/,
  );
  const listed = await sh('restic snapshots', env);
  assert.deepEqual(
    snapshots.filter((id) => !listed.includes(id)),
    [],
  );
  await sh(
    `BACKUP=$(barman-cloud-backup-list $BARMAN | awk 'NR == 2 { print $1 }')
    barman-cloud-restore $BARMAN "$BACKUP" back
    chmod 700 back; touch back/recovery.signal
    echo "archive_mode = off" >> back/postgresql.conf
    echo "restore_command = 'barman-cloud-wal-restore $BARMAN %f %p'" >> back/postgresql.conf`,
    env,
  );
  const recovered = await startDatabase('back', env);
  t.after(() => recovered.stop());
  const [count, most] = (await sh('psql -Atc "select count(*), max(n) from counted"'))
    .split('|')
    .map(Number);
  assert.ok(
    rows > 0 && count! >= rows && count === most,
    `${count} rows up to ${most}, after ${rows}`,
  );
});

test('rclone finds the bytes of every file after a hand-over', async (t) => {
  const stores = [await startStore('giving', old, '--bucket files')];
  t.after(() => Promise.all(stores.map((store) => store.stop())));
  stores.push(await startStore('taking', fresh));
  const rclone =
    'rclone --retries 1 --s3-provider Other --s3-env-auth --s3-endpoint $ENDPOINT ' +
    '--s3-upload-cutoff 5M';
  await sh(`mkdir handed up; echo backups-secret > secret
    $STORE key create admin --id backups --secret-file secret
    $STORE site set handed --key-file handed.key --every 1d
    echo first > up/changed; echo first > up/deleted; touch up/empty
    ${rclone} sync up :s3:files
    $STORE site sync`);
  await sh('$STORE site follow handed --key-file handed.key', at(fresh));
  await sh(`echo later > up/changed; rm up/deleted; head -c 12000000 /dev/urandom > up/parts
    ${rclone} sync up :s3:files
    $STORE site sync --hand-over`);
  await sh('$STORE site promote', at(fresh));
  const report = await sh(`${rclone} check --download up :s3:files 2>&1`, at(fresh));
  assert.match(report, /: 0 differences found.*: 3 matching files/s);
});
