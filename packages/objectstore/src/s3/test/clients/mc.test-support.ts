import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assertFiles } from './files.test-support.js';
import { delivered, node, type Trial, testEachRoute } from './minio-setting.test-support.js';

interface McTrial extends Trial {
  /** The lines that `mc ARGS --json` prints. */
  // biome-ignore lint/suspicious/noExplicitAny: each command prints its own shape
  json(args: string): Promise<any[]>;
  /** The status of a request without credentials. */
  status(path: string, curlFlags?: string): Promise<number>;
}

/** In each, `$B` is `store/BUCKET`, a bucket that does not exist yet. */
const STEPS: Record<string, (trial: McTrial) => Promise<void>> = {
  async 'ready, mb, cp, stat, mv, tag, rm and rb'({ sh, json }) {
    await sh(`mc ready store; mc mb $B; mc mb --ignore-existing $B; mc mb -p $B/folder
      mc cp --attr 'Cache-Control=no-cache;Colour=red' --tags 'a=1&b=2' up/large $B/
      echo piped | mc pipe $B/piped; mc mv $B/piped $B/moved`);
    const [{ size, metadata }] = await json('stat $B/large');
    assert.deepEqual([size, metadata['X-Amz-Meta-Colour']], [9_000_000, 'red']);
    assert.deepEqual((await json('tag list $B/large'))[0].tagset, { a: '1', b: '2' });
    await sh('mc cp --preserve $B/large kept; cmp kept up/large');
    await sh(`mc tag set $B/moved 'c=x y'; mc tag set $B team=a; mc tag remove $B/large`);
    assert.deepEqual((await json('tag list $B/moved'))[0].tagset, { c: 'x y' });
    assert.deepEqual((await json('tag list $B'))[0].tagset, { team: 'a' });
    assert.equal(await sh('mc cat $B/moved'), 'piped\n');
    assert.match(await sh('mc stat $B'), /Versioning: Un-versioned/);
    assert.equal((await json('du $B'))[0].size, 9_000_006);
    await sh('mc rm $B/moved');
    const keys = (await json('ls $B')).map(({ key }) => key);
    assert.deepEqual(keys.sort(), ['folder/', 'large']);
    await assert.rejects(sh('mc rb $B'), /is not empty/);
    await sh('mc rb --force $B');
    await assert.rejects(sh('mc ls $B'), /does not exist/);
  },

  async 'mirror, and cp in parts'({ sh, folder }) {
    await sh(`mc mb $B $B-2; mc mirror --preserve up $B; mc mirror $B $B-2; mc mirror $B-2 down`);
    assertFiles(join(folder, 'down'));
    await sh(`cat up/large{,,,,,,,} > huge; mc cp huge $B/; mc cp $B/huge $B-2/
      mc cat $B-2/huge | cmp - huge; mc mirror --remove up $B; mc rm --recursive --force $B-2`);
    assert.equal(await sh('mc diff $B down; mc ls $B-2'), '');
  },

  async 'anonymous set'({ sh, json, status, bucket, folder }) {
    await sh('mc mb $B; mc cp up/empty $B/open/a; mc cp up/empty $B/b');
    const rights = async () => [
      await status('b'),
      await status(''),
      await status('c', '-T up/empty'),
    ];
    for (const [name, shown, expected] of [
      ['download', 'download', [200, 200, 403]],
      ['public', 'public', [200, 200, 200]],
      ['upload', 'upload', [403, 403, 200]],
      ['none', 'private', [403, 403, 403]],
    ] as const) {
      await sh(`mc anonymous set ${name} $B`);
      assert.equal((await json('anonymous get $B'))[0].permission, shown);
      assert.deepEqual(await rights(), expected, name);
    }
    await sh('mc anonymous set download $B/open; mc anonymous set public $B/other');
    assert.deepEqual([await status('open/a'), await status('b')], [200, 403]);
    const Resource = [`arn:aws:s3:::${bucket}/b`];
    const Statement = [{ Effect: 'Allow', Principal: '*', Action: ['s3:GetObject'], Resource }];
    writeFileSync(join(folder, 'p.json'), JSON.stringify({ Version: '2012-10-17', Statement }));
    await sh('mc anonymous set-json p.json $B');
    assert.deepEqual([await status('open/a'), await status('b')], [403, 200]);
  },

  async 'version, undo and ilm'({ sh, json }) {
    await sh(`mc mb $B; mc version enable $B; echo 1 | mc pipe $B/a; echo 2 | mc pipe $B/a
      mc rm $B/a`);
    assert.equal((await json('ls --versions $B')).length, 3);
    await sh('mc undo $B/a --last 2');
    assert.equal(await sh('mc cat $B/a'), '1\n');
    await sh(`mc ilm rule add --expire-days 7 $B
      mc ilm rule add --prefix tmp/ --tags 'a=1&b=2' --size-gt 1MiB --expire-days 1 $B
      mc ilm rule add --noncurrent-expire-days 30 --noncurrent-expire-newer 2 $B
      mc ilm rule add --expire-delete-marker $B; mc ilm add --expiry-days 9 $B/old/
      mc ilm rule export $B > rules.json; mc ilm rule rm --all --force $B
      mc ilm rule import $B < rules.json; mc ilm rule export $B | cmp - rules.json`);
    const { Rules } = (await json('ilm rule ls $B'))[0].config;
    assert.deepEqual([Rules.length, Rules[0].Expiration.Days], [5, 7]);
    await sh('mc version suspend $B');
    assert.equal((await json('version info $B'))[0].versioning.status, 'Suspended');
    await sh('mc rb --force $B');
  },

  async 'retention and legalhold'({ sh, json }) {
    await sh(`mc mb --with-lock $B; mc mb --with-lock --ignore-existing $B
      mc retention set --default governance 1d $B; mc cp up/empty $B/a; mc cp up/large $B/b`);
    assert.equal((await json('retention info $B/a'))[0].mode, 'GOVERNANCE');
    await assert.rejects(sh('mc rm --versions --force $B/a'), /lock|retention|WORM/i);
    await sh('mc legalhold set $B/a');
    assert.equal((await json('legalhold info $B/a'))[0].legalhold, 'ON');
    await assert.rejects(sh('mc rm --versions --force --bypass $B/a'), /lock|hold|WORM/i);
    await sh(`mc legalhold clear $B/a; mc retention clear $B/a; mc rm --versions --force $B/a
      mc retention set --bypass compliance 2d $B/b; mc retention clear --default $B`);
    assert.equal((await json('retention info $B/b'))[0].mode, 'COMPLIANCE');
    assert.equal((await json('ls --versions $B')).length, 1);
  },

  async 'encrypt set, and SSE-C'({ sh, json, isSecure }) {
    await sh(
      'mc mb $B; mc encrypt set sse-s3 $B; mc cp up/large $B/a; mc cat $B/a | cmp - up/large',
    );
    assert.equal((await json('encrypt info $B'))[0].encryption.algorithm, 'AES256');
    assert.equal((await json('stat $B/a'))[0].metadata['X-Amz-Server-Side-Encryption'], 'AES256');
    await sh('mc encrypt clear $B; mc cp --enc-s3 $B up/empty $B/b');
    const key = `--enc-c $B/=${'ab'.repeat(32)}`;
    if (!isSecure) {
      // The node serves SSE-C to a client on loopback, but not to one behind a proxy without TLS.
      const isDirect = (await sh('echo $BUCKET')).startsWith('direct');
      if (!isDirect) return assert.rejects(sh(`mc cp ${key} up/empty $B/c`), /needs HTTPS/);
    }
    await sh(
      `mc cp ${key} up/large $B/c; mc cp ${key} $B/c $B/d; mc cat ${key} $B/d | cmp - up/large`,
    );
    await assert.rejects(sh('mc cat $B/c'), /Unable to read/);
  },

  async 'event add and watch'({ sh, json, start, bucket }) {
    const arn = 'arn:minio:sqs::PRIMARY:webhook';
    await sh(`mc mb $B; mc event add $B ${arn} --event put,delete --suffix .jpg
      mc event add --ignore-existing $B ${arn} --event put,delete --suffix .jpg
      mc cp up/empty $B/a.txt; mc cp up/empty $B/a.jpg; mc rm $B/a.jpg`);
    assert.equal((await json('event ls $B'))[0].arn, arn);
    const own = () => delivered.filter((line) => line.includes(` ${bucket}/`));
    await node.until(() => own().length >= 2);
    assert.deepEqual(own(), [
      `s3:ObjectCreated:Put ${bucket}/a.jpg`,
      `s3:ObjectRemoved:Delete ${bucket}/a.jpg`,
    ]);
    await sh(`mc event rm --force $B; mc event add $B ${arn}; mc event rm --force $B`);
    for (const [index, command] of [
      'watch $B',
      'watch store',
      'mirror --watch $B watched',
    ].entries()) {
      await sh('mkdir -p watched');
      const watcher = start(`mc --json ${command}`);
      // mc does not say when it has begun to listen.
      await watcher
        .until(async () => {
          await sh(`echo new | mc pipe "$B/new ${index}"`);
          assert.doesNotMatch(watcher.output(), /"status": ?"error"/);
          return watcher.output().includes(`${bucket}/new ${index}`);
        })
        .finally(watcher.stop);
    }
  },

  async share({ sh, json }) {
    await sh('mc mb $B');
    const [{ share: upload }] = await json('share upload $B/a');
    await sh(`${upload.replace('<FILE>', 'up/large')} --fail --silent --cacert $SSL_CERT_FILE`);
    const [{ share: url }] = await json('share download --expire 1h $B/a');
    await sh(`curl --fail --silent --cacert $SSL_CERT_FILE '${url}' | cmp - up/large`);
  },

  async 'the rest of admin is refused by name'({ sh }) {
    const general = /does not support the call .* of `mc admin`/;
    await assert.rejects(sh('mc admin config get store api'), general);
    await assert.rejects(sh('mc admin replicate info store'), /not support replication.*site set/);
  },
};

testEachRoute('mc', async (trial) => {
  await trial.sh('mc alias set store $ENDPOINT $AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY');
  for (const [index, [title, step]] of Object.entries(STEPS).entries()) {
    const bucket = `${trial.bucket}-${index}`;
    const env = { B: `store/${bucket}`, BUCKET: bucket };
    const sh = (script: string) => trial.sh(script, env);
    const curl = 'curl --silent --cacert $SSL_CERT_FILE -o /dev/null -w %{http_code}';
    await trial.t.test(title, () =>
      step({
        ...trial,
        bucket,
        sh,
        start: (command) => trial.start(command, env),
        json: async (args) =>
          (await sh(`mc --json ${args}`))
            .trim()
            .split('\n')
            .map((line) => JSON.parse(line)),
        status: async (path, flags = '') =>
          Number(await sh(`${curl} ${flags} $ENDPOINT/$BUCKET/${path}`)),
      }),
    );
  }
});
