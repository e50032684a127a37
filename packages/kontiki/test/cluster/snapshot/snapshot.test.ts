import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, WAIT_MS } from '#src/testing/eventually.js';
import { Gate } from '#src/testing/gate.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';

/** Keeps its texts in snapshots. */
class SavingStateMachine extends RecordingStateMachine {
  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(bytes(this.applied.join(',')));
  }

  protected override restore(content: Uint8Array): void {
    this.applied.splice(0, this.applied.length, ...text(content).split(','));
  }
}

/** Copies its strings, and writes them when a gate opens. */
class CopyingStateMachine extends SavingStateMachine {
  readonly gate = new Gate();

  override takeSnapshot(captured?: () => void): Promise<number> {
    const [copy, closed] = [bytes(this.applied.join(',')), this.gate.pass()];
    const content = async function* (): AsyncGenerator<Uint8Array> {
      await closed;
      yield copy;
    };
    const saved = this.saveSnapshot(content());
    captured?.();
    return saved;
  }
}

const OPTIONS = {
  'raft.server.snapshot.auto.trigger.enabled': true,
  'raft.server.snapshot.auto.trigger.threshold': 20,
  'raft.server.log.purge.gap': 1,
  'raft.server.log.purge.upto.snapshot.index': true,
  'raft.server.log.segment.size.max': '1KB',
};

test('snapshots are taken by trigger, and a restart starts from there', async () => {
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => new SavingStateMachine(),
    options: OPTIONS,
  });
  const texts = Array.from({ length: 100 }, (_, i) => `w${i}`);
  for (const one of texts) await cluster.write(bytes(one));
  await eventually('a snapshot covers most', () => {
    const snapshot = cluster.division('n0').stateMachine.getLatestSnapshot();
    return (snapshot?.termIndex.index ?? -1) > 60;
  });
  await cluster.restartServer('n0');
  assert.equal(text((await cluster.read(bytes('all'))).message), texts.join(','));
  assert.equal((await cluster.write(bytes('more'))).success, true);
  const machine = cluster.division('n0').stateMachine as SavingStateMachine;
  assert.equal(machine.applied.length, 101);
  assert.ok(machine.positions.length < 101, 'the restart replayed everything');
});

test('a requested snapshot reports the index that it covers', async () => {
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => new SavingStateMachine(),
  });
  const written = await cluster.write(bytes('a'));
  const index = await cluster.division('n0').takeSnapshot(1, WAIT_MS);
  assert.ok(index >= written.logIndex);
  assert.equal(await cluster.division('n0').takeSnapshot(1000, WAIT_MS), index);
});

async function startCopying(): Promise<[MiniCluster, CopyingStateMachine]> {
  const machine = new CopyingStateMachine();
  const cluster = await MiniCluster.start({ servers: 1, stateMachine: () => machine });
  return [cluster, machine];
}

test('writes are served while a state machine writes a copy of its state', async () => {
  const [cluster, machine] = await startCopying();
  await using _ = cluster;
  const first = await cluster.write(bytes('a'));
  machine.gate.close();
  const taken = cluster.division('n0').takeSnapshot(1, 0);
  await eventually('the snapshot begins', () => machine.gate.passes === 1);
  const second = await cluster.write(bytes('b'));
  assert.equal(second.success, true);
  const takenLater = cluster.division('n0').takeSnapshot(1, 0);
  machine.gate.open();
  assert.equal(await taken, first.logIndex);
  assert.ok((await takenLater) >= second.logIndex, 'who asks later gets what was applied since');
});

test('a close waits for the snapshot that is being written', async () => {
  const [cluster, machine] = await startCopying();
  await using _ = cluster;
  const first = await cluster.write(bytes('a'));
  machine.gate.close();
  const taken = cluster.division('n0').takeSnapshot(1, 0);
  await eventually('the snapshot begins', () => machine.gate.passes === 1);
  await cluster.write(bytes('b'));
  let isClosed = false;
  const closed = cluster
    .division('n0')
    .close()
    .then(() => {
      isClosed = true;
    });
  await new Promise((resolve) => setTimeout(resolve, 50));
  assert.equal(isClosed, false);
  machine.gate.open();
  assert.equal(await taken, first.logIndex);
  await closed;
});
