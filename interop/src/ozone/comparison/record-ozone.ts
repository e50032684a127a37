/**
 * Starts Apache Ozone, runs all scripts against it, and writes each transcript to `SCRIPT.json`.
 * It must run in a network namespace that has only loopback.
 *
 *   node record-ozone.js FOLDER
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Driver } from '../driver.js';
import { clientProperties, type Program, writeConfiguration } from '../launcher.js';
import { OM_PORT, startOzone } from '../servers.js';
import { CLIENT_PROPERTIES, runScript, SCRIPTS } from './transcript.js';

const SERVER_PROPERTIES = {
  'ozone.hbase.enhancements.allowed': true,
  'ozone.fs.hsync.enabled': true,
  'ozone.om.snapshot.rename.allowed': true,
  'ozone.om.snapshot.diff.job.default.wait.time': '1s',
};
const QUICK_START = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];

const directory = process.argv[2];
if (directory === undefined) throw new Error('name a folder for the transcripts');
const servers: ChildProcess[] = [];
const killServers = (): void => {
  for (const server of servers) server.kill('SIGKILL');
};
process.on('exit', killServers);
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

const exits: Promise<unknown>[] = [];
const start = (program: Program, args: readonly string[]): void => {
  const log = openSync(join(directory, `${program}${servers.length}.log`), 'a');
  const stdio = ['ignore' as const, log, log];
  const server = spawn('java', [...QUICK_START, ...args], { cwd: directory, stdio });
  closeSync(log);
  servers.push(server);
  exits.push(once(server, 'exit'));
};

await startOzone({ directory, datanodes: 3, properties: SERVER_PROPERTIES, start });
const properties = { ...clientProperties([{ rpcPort: OM_PORT }]), ...CLIENT_PROPERTIES };
const driver = await Driver.start(writeConfiguration(join(directory, 'client'), properties));
for (const script of SCRIPTS) {
  const steps = await runScript(driver, script, directory);
  writeFileSync(join(directory, `${script}.json`), JSON.stringify(steps));
}
await driver.close();
killServers();
await Promise.all(exits);
