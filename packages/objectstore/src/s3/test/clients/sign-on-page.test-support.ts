/** The blocks of docs/objectstore/single-sign-on.md, and a shell to run them in. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { reservePorts } from '../../../node/ports.js';
import { COMMAND_PATH } from '../../../testing/node-process.js';
import { type Background, shellIn } from './programs.test-support.js';

const PAGE = new URL('../../../../../../docs/objectstore/single-sign-on.md', import.meta.url);
const [ofStore, ofProvider] = [await reservePorts(), await reservePorts()];

export const folder = mkdtempSync(join(tmpdir(), 'kontiki-sign-on-'));
export const providerPort = ofProvider.port;
export const consoleUrl = `http://127.0.0.1:${ofStore.port + 7}`;
export const portFlags = `--port ${ofStore.port} --s3-port ${ofStore.port + 8}`;

const ports: Record<string, number> = { 8080: providerPort, 9861: ofStore.port + 7 };
export const blocks = [...readFileSync(PAGE, 'utf8').matchAll(/^```\w+\n(.*?)\n```$/gms)].map(
  ([, text = '']) => text.replace(/8080|9861/g, (port) => `${ports[port]}`),
);
assert.equal(blocks.length, 5, 'the page has a block that no test runs');

export const save = (name: string, text: string): void =>
  writeFileSync(join(folder, name), text, { mode: 0o700 });

save('kontiki-objectstore', '#!/bin/sh\nexec node "$COMMAND_PATH" "$@"\n');
// A client that passes over its token finds these, and looks no further.
save('dummy-keys', '[default]\naws_access_key_id=dummy\naws_secret_access_key=dummy\n');
process.env['PATH'] = `${folder}:${process.env['PATH']}`;
const shell = shellIn(
  folder,
  {
    COMMAND_PATH,
    KONTIKI_NODE: `127.0.0.1:${ofStore.port}`,
    AWS_ENDPOINT_URL: `http://127.0.0.1:${ofStore.port + 8}`,
    AWS_SHARED_CREDENTIALS_FILE: 'dummy-keys',
    AWS_REGION: 'us-east-1',
    AWS_DEFAULT_REGION: 'us-east-1',
    // Java does not take its home from HOME.
    JAVA_TOOL_OPTIONS: `-Duser.home=${folder} -Djava.io.tmpdir=${folder} -XX:TieredStopAtLevel=1`,
  },
  600_000,
);
export const { sh } = shell;

const servers: Background[] = [];

/** Starts a server, and waits until it has printed `words`. */
export async function serve(command: string, words: string): Promise<Background> {
  const server = shell.start(command);
  servers.unshift(server);
  await server.until(() => server.output().includes(words));
  return server;
}

after(async () => {
  for (const server of servers) await server.stop();
  await Promise.all([ofStore.release(), ofProvider.release()]);
  rmSync(folder, { recursive: true });
});
