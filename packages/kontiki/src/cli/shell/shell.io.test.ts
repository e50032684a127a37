import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import {
  configurationOf,
  createConfigurationEntry,
  parseStoredEntry,
} from '../../proto/wire/index.js';
import { createConfiguration } from '../../protocol/configuration.js';
import { createPeer } from '../../protocol/peer.js';
import {
  freePorts,
  kontiki,
  startServer,
  temporaryFolder,
  tlsOptions,
} from '../cli.test-support.js';

describe('kontiki sh (spec: shell 1-3)', () => {
  it('prints the usage without arguments, and names an unknown command', async () => {
    const none = await kontiki('sh');
    assert.equal(none.code, 255);
    assert.match(none.out, /^Usage: ratis sh \[generic options\]\n\t \[election \[transfer\] /);
    const unknown = await kontiki('-Dkey=value', 'sh', 'volume', '-Xmx1g');
    assert.equal(unknown.code, 255);
    assert.equal(unknown.err, 'volume is an unknown command.\n');
    assert.equal(unknown.out, none.out);
  });

  it('prints the usage of the innermost command on bad arguments', async () => {
    assert.equal(
      (await kontiki('sh', 'group')).out,
      'No sub-command is specified\nUsage: group [info] [list]\n' +
        'Manage ratis groups; see the sub-commands for the details.\n',
    );
    const { out, code } = await kontiki('sh', 'group', 'info', '-verbose');
    assert.equal(code, 255);
    assert.match(
      out,
      /^Failed to parse args for info: Unrecognized option: -verbose\nUsage: info /,
    );
  });

  it('names a TLS file that cannot be read', async () => {
    const { code, err } = await kontiki('sh', 'group', 'info', '--tls-ca', '/no/such/file');
    assert.equal(code, 255);
    assert.equal(
      err,
      'kontiki sh: cannot read --tls-ca /no/such/file: no such file; ' +
        'name a file that this user can read\n',
    );
  });

  it('fails when no server replies', async () => {
    const [port] = await freePorts(1);
    const peers = `localhost:${port}`;
    const { code, out, err } = await kontiki('sh', 'group', 'info', '-peers', peers);
    assert.equal(code, 255);
    const line = `Failed to get group ID from [localhost_${port}|${peers}]\n`;
    assert.equal(out, line + line);
    assert.match(err, /ECONNREFUSED/);
  });

  it('asks a server over mutual TLS', async (t) => {
    const folder = await temporaryFolder(t);
    const tls = await tlsOptions(folder, 'n0');
    const [port] = await freePorts(1);
    const peers = `n0:127.0.0.1:${port}`;
    const own = ['--id', 'n0', '--peers', peers, '--storage', join(folder, 'n0'), '-m', 'counter'];
    await startServer(t, ...own, ...tls);
    const address = `127.0.0.1:${port}`;
    const words = ['sh', 'group', 'list', '-peerId', 'n0', '-peers', address, ...tls];
    const { out, code, err } = await kontiki(...words);
    assert.equal(code, 0, out + err);
    assert.match(
      out,
      /^The peerId n0 \(server [\d.:]+\) is in 1 groups, and the groupIds is: \[group-\w+\]$/,
    );
  });

  it('writes a new raft-meta.conf with the next index', async (t) => {
    const folder = await temporaryFolder(t);
    const peer = createPeer({ id: 'old', address: 'localhost:9' });
    const old = createConfiguration({ voters: [peer], listeners: [] }, undefined, 41);
    const path = join(folder, 'raft-meta.conf');
    await writeFile(path, createConfigurationEntry(undefined, old).stored);
    const peers = 'a|localhost:1,localhost:2,b|[::1]:3';
    const { code, out } = await kontiki(
      'sh',
      'local',
      'raftMetaConf',
      '-peers',
      peers,
      '-path',
      folder,
    );
    assert.equal(code, 0, out);
    assert.match(out, /^Index in the original file is: 41\nGenerate new .* info is:\nindex: 42\n/);
    const written = parseStoredEntry(await readFile(join(folder, 'new-raft-meta.conf')));
    assert.equal(written.index, 42);
    assert.equal(written.term, 0);
    assert.deepEqual(
      configurationOf(written).cur.voters.map(({ id, address }) => `${id} ${address}`),
      ['a localhost:1', 'localhost_2 localhost:2', 'b [::1]:3'],
    );
  });

  for (const [peers, problem] of [
    ['a|b|h:1', /^Failed to parse peer's ID and address for: a\|b\|h:1, from option: -peers /],
    ['h:1,h:1', /^Found duplicated address: h:1\. /],
    ['a|h:1,a|h:2', /^Found duplicated ID: a\. /],
    ['a\u001b|b|h:1', /for: a\\u001b\|b\|h:1, .*\. \nPlease make sure/],
    ['a\u001b|h:1,a\u001b|h:2', /^Found duplicated ID: a\\u001b\. /],
    ['', /^peers or path can't be empty\.$/],
  ] as const) {
    it(`writes no raft-meta.conf for ${JSON.stringify(peers)}`, async (t) => {
      const folder = await temporaryFolder(t);
      const { code, out } = await kontiki(
        'sh',
        'local',
        'raftMetaConf',
        '-peers',
        peers,
        '-path',
        folder,
      );
      assert.equal(code, 255);
      assert.match(out, problem);
    });
  }
});
