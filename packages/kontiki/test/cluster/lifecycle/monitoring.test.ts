import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import type { RaftOptions } from '#src/config/registry.js';
import { MetricRegistries } from '#src/metrics/metric-registries.js';
import type { MetricSample } from '#src/metrics/metric-registry.js';
import { prometheusText } from '#src/metrics/prometheus.js';
import { METRIC_SETS } from '#src/metrics/sets/index.js';
import { ReplicationLevel } from '#src/protocol/requests.js';
import { systemCodeOf } from '#src/runtime/vfs/errors.js';
import type { RaftServer } from '#src/server/index.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

const OPTIONS = { 'kontiki.monitoring.host': '127.0.0.1', 'kontiki.monitoring.port': 0 };

/** The first leader is elected quickly, and stays however busy the machine is. */
const LASTING = {
  'raft.server.rpc.first-election.timeout.min': 150,
  'raft.server.rpc.first-election.timeout.max': 300,
  'raft.server.rpc.timeout.min': 30_000,
  'raft.server.rpc.timeout.max': 60_000,
  'raft.server.leaderelection.leader.step-down.wait-time': 60_000,
};

function start(more: RaftOptions = {}): Promise<MiniCluster> {
  const options = { ...OPTIONS, ...more };
  return MiniCluster.start({ stateMachine: () => new RecordingStateMachine(), options });
}

function samplesOf(server: RaftServer): Map<string, MetricSample> {
  const samples = server.metrics.list().flatMap((registry) => registry.snapshot());
  return new Map(samples.map((sample) => [sample.fullName, sample]));
}

function get(server: RaftServer, path: string): Promise<Response> {
  const { host = '', port = 0 } = server.monitoringAddress ?? {};
  return fetch(`http://${host}:${port}${path}`);
}

test('each stage of a write is measured, under the metric names of Ratis', async () => {
  await using cluster = await start(LASTING);
  const leader = await cluster.waitForLeader();
  for (let i = 0; i < 20; i++) await cluster.write(bytes('x'));
  const { ALL } = ReplicationLevel;
  const watch = { kind: 'watch', index: leader.commitIndex, replication: ALL } as const;
  await leader.submitClientRequest(cluster.request(new Uint8Array(0), {}, watch));
  await cluster.waitForAgreement();
  const server = cluster.server(cluster.idOf(leader));
  const samples = samplesOf(server);
  const read = (name: string) => {
    const sample = samples.get(name.replace('@', leader.memberId));
    assert.ok(sample !== undefined, `no ${name}`);
    return 'value' in sample ? sample.value : sample.histogram.count;
  };
  assert.equal(read('ratis.server.@.clientWriteRequest'), 20);
  assert.equal(read('ratis.server.@.clientWatch-ALLRequest'), 1);
  assert.equal(read('ratis.server.@.numFailedClientWriteOnServer'), 0);
  assert.equal(read('ratis.log_worker.@.stateMachineLogEntryCount'), 20);
  assert.ok(read('ratis.log_worker.@.appendEntryCount') >= 21);
  assert.ok(read('ratis.log_worker.@.appendEntryLatency') >= 21);
  assert.ok(read('ratis.log_worker.@.syncTime') >= read('ratis.log_worker.@.flushCount'));
  assert.equal(read('ratis.state_machine.@.appliedIndex'), leader.appliedIndex);
  assert.ok(read('ratis.leader_election.@.electionCount') >= 1);
  for (const follower of cluster.followers()) {
    const id = cluster.idOf(follower);
    assert.ok(read(`ratis_grpc.log_appender.@.${id}_latency`) >= 1);
    assert.ok(read(`ratis.log_appender.@.follower_${id}_match_index`) >= 20);
  }
  assert.ok(read('kontiki.group.@.writeApplyTime') >= 1);
});

test('a client counts its calls by their status', async () => {
  await using cluster = await start();
  const metrics = new MetricRegistries();
  await using client = cluster.client({ metrics });
  await client.io().send(bytes('x'));
  const samples = metrics.list().flatMap((registry) => registry.snapshot());
  const started = samples.find(({ name }) => name.endsWith('_started_total'));
  assert.ok(started !== undefined && 'value' in started && started.value >= 1);
  assert.match(started.labels['service'] ?? '', /^ratis\.grpc\./);
});

test('a failed write to a follower is counted', async () => {
  await using cluster = await start(LASTING);
  await cluster.waitForLeader();
  const [follower] = cluster.followers();
  assert.ok(follower !== undefined);
  const reply = await follower.submitClientRequest(cluster.request(bytes('x')));
  assert.equal(reply.success, false);
  const name = `ratis.server.${follower.memberId}.numFailedClientWriteOnServer`;
  const sample = samplesOf(cluster.server(cluster.idOf(follower))).get(name);
  assert.ok(sample !== undefined && 'value' in sample && sample.value === 1);
});

test('a server reports its health, including the lack of a leader', async () => {
  await using cluster = await start();
  await cluster.waitForLeader();
  await cluster.write(bytes('x'));
  const [id = ''] = cluster.followers().map((division) => cluster.idOf(division));
  const server = cluster.server(id);
  await eventually('the follower is ready', async () => (await get(server, '/readyz')).ok);
  assert.equal((await get(server, '/livez')).status, 200);
  assert.equal((await get(server, '/else')).status, 404);
  cluster.isolate(id);
  await eventually('it is not', async () => (await get(server, '/readyz')).status === 503);
  const health = await (await get(server, '/readyz')).json();
  assert.match(JSON.stringify(health), /knows no leader/);
  assert.equal((await get(server, '/livez')).status, 200);
});

test('a restarted server is ready once it has applied the entries that it missed', async () => {
  const machines: TestStateMachine[] = [];
  const stateMachine = () => {
    const machine = new TestStateMachine();
    machines.push(machine);
    // Hold only the state machine that is created at the restart.
    if (machines.length > 3) machine.hold('applyTransaction');
    return machine;
  };
  const options = { ...OPTIONS, ...LASTING };
  await using cluster = await MiniCluster.start({ stateMachine, options });
  await cluster.waitForLeader();
  const [id = ''] = cluster.followers().map((division) => cluster.idOf(division));
  await cluster.stopServer(id);
  for (let i = 0; i < 5; i++) await cluster.write(bytes('x'));
  await cluster.startServer(id);
  const server = cluster.server(id);
  const readiness = async () => (await get(server, '/readyz')).text();
  await eventually('the lag is reported', async () => /lacks \d+ entries/.test(await readiness()));
  machines.at(-1)?.release();
  await eventually('it is ready', async () => (await get(server, '/readyz')).ok);
  assert.ok((server.findDivision(cluster.group.groupId)?.appliedIndex ?? 0) >= 5);
});

test('a group that a server has left no longer affects its health', async () => {
  class Fragile extends RecordingStateMachine {
    override applyTransaction(...args: Parameters<RecordingStateMachine['applyTransaction']>) {
      if (isBroken) throw new Error('broken');
      return super.applyTransaction(...args);
    }
  }
  let isBroken = false;
  // The others must survive to send n2 the commit index.
  const stateMachine = (id: string) => (id === 'n2' ? new Fragile() : new RecordingStateMachine());
  await using cluster = await MiniCluster.start({ stateMachine, groups: 2, options: OPTIONS });
  const server = cluster.server('n2');
  await eventually('it is ready', async () => (await get(server, '/readyz')).ok);
  await using client = cluster.client();
  await client.admin().setConfiguration(cluster.peers.slice(0, 2));
  await eventually('it left', () => cluster.division('n2').lifeCycleState === 'CLOSED');
  await eventually('it is ready again', async () => (await get(server, '/readyz')).ok);
  const left = cluster.group.groupId.uuid;
  const other = server.groupIds.find(({ uuid }) => uuid !== left) ?? assert.fail('one is left');
  isBroken = true;
  const leader = await cluster.waitForLeader(server.getDivision(other).group);
  const request = { ...cluster.request(bytes('x')), groupId: other };
  leader.submitClientRequest(request).catch(() => undefined);
  await eventually('all that is left failed', async () => !(await get(server, '/livez')).ok);
});

test('a removed member is live, but not ready', async () => {
  await using cluster = await start();
  const server = cluster.server('n2');
  await eventually('it is ready', async () => (await get(server, '/readyz')).ok);
  await using client = cluster.client();
  await client.admin().setConfiguration(cluster.peers.slice(0, 2));
  await eventually('it left', () => cluster.division('n2').lifeCycleState === 'CLOSED');
  const reply = await get(server, '/readyz');
  assert.equal(reply.status, 503);
  assert.match(await reply.text(), /this server was removed from the group/);
  assert.equal((await get(server, '/livez')).status, 200);
});

test('a server is not ready when one of its groups is closed', async () => {
  const stateMachine = () => new RecordingStateMachine();
  const options = OPTIONS;
  await using cluster = await MiniCluster.start({ servers: 1, groups: 2, stateMachine, options });
  const server = cluster.server('n0');
  await eventually('it is ready', async () => (await get(server, '/readyz')).ok);
  await cluster.division('n0').close();
  const reply = await get(server, '/readyz');
  assert.equal(reply.status, 503);
  assert.match(await reply.text(), /is CLOSED/);
});

test('a server whose health port is taken fails to start and leaves nothing behind', async () => {
  await using other = await MiniCluster.start({
    servers: 1,
    stateMachine: () => new RecordingStateMachine(),
    options: OPTIONS,
  });
  const taken = other.server('n0').monitoringAddress?.port ?? 0;
  const start = MiniCluster.start({
    servers: 1,
    stateMachine: () => new RecordingStateMachine(),
    options: { ...OPTIONS, 'kontiki.monitoring.port': taken },
  });
  await assert.rejects(start, { code: 'KONTIKI_LISTEN_FAILED' });
});

test('no series appears twice in a scrape', async () => {
  await using cluster = await start(LASTING);
  const leader = await cluster.waitForLeader();
  await cluster.write(bytes('x'));
  const response = await get(cluster.server(cluster.idOf(leader)), '/metrics');
  const lines = (await response.text()).split('\n').filter((line) => /^\w/.test(line));
  const series = lines.map((line) => line.slice(0, line.lastIndexOf(' ')));
  assert.ok(series.length > 100);
  assert.deepEqual(
    series.filter((one, i) => series.indexOf(one) !== i),
    [],
  );
  assert.ok(
    lines.some((line) => /^kontiki_process_cpu_time_seconds_total\{.*\} (0\.0*)?[1-9]/.test(line)),
  );
});

/** The output of `promtool check metrics` for a scrape; undefined if promtool is not installed. */
function complaints(input: string): string | undefined {
  const { PROMTOOL } = process.env;
  const { error, status, stdout, stderr } = spawnSync(
    PROMTOOL ?? 'promtool',
    ['check', 'metrics'],
    { input, encoding: 'utf8' },
  );
  if (error === undefined) return status === 0 ? stdout + stderr : `${status}: ${stdout}${stderr}`;
  if (PROMTOOL === undefined && systemCodeOf(error) === 'ENOENT') return undefined;
  throw error;
}

const NO_PROMTOOL = 'promtool is missing (Debian package prometheus)';

test('promtool accepts a scrape', async (t) => {
  await using cluster = await start(LASTING);
  const leader = await cluster.waitForLeader();
  await cluster.write(bytes('x'));
  const response = await get(cluster.server(cluster.idOf(leader)), '/metrics');
  const scrape = await response.text();
  assert.match(scrape, /^ratis_server_client_write_request_seconds_count\{.*\} 1$/m);
  const found = complaints(scrape);
  if (found === undefined) t.skip(NO_PROMTOOL);
  else assert.equal(found, '');
});

test('promtool accepts every defined metric', (t) => {
  const registries = new MetricRegistries();
  for (const set of METRIC_SETS) {
    const registry = registries.acquireSet(set, 'n0');
    for (const [name, { kind }] of Object.entries(set.metrics)) {
      if (kind === 'counter') registry.counter(name).increment();
      else if (kind === 'timer') registry.timer(name).record(1);
      else registry.gauge(name, () => 1);
    }
  }
  const found = complaints(prometheusText(registries.list()));
  if (found === undefined) t.skip(NO_PROMTOOL);
  else assert.equal(found, '');
});

test('a failing gauge fails only its scrape', async () => {
  await using cluster = await start(LASTING);
  const leader = await cluster.waitForLeader();
  const server = cluster.server(cluster.idOf(leader));
  const machine = leader.stateMachine as RecordingStateMachine;
  // Only the scrape may see the error: in the division's own work it would close the group.
  let isScraping = false;
  const registryOf = server.metrics.get.bind(server.metrics);
  server.metrics.get = (info) => {
    isScraping = true;
    queueMicrotask(() => {
      isScraping = false;
    });
    return registryOf(info);
  };
  machine.getLatestSnapshot = () => {
    if (isScraping) throw new Error('not now');
    return undefined;
  };
  const response = await get(server, '/metrics');
  assert.equal(response.status, 500);
  assert.match(await response.text(), /not now/);
  assert.equal((await get(server, '/elsewhere')).status, 404);
});
