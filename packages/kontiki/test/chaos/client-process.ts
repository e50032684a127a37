/** A process that runs clients. Its parent starts and stops them. */
import { RaftClient } from '#src/client/index.js';
import { SeededRandom } from '#src/common/seeded-random.js';
import { createGroup } from '#src/protocol/group.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import type { RaftPeer } from '#src/protocol/peer.js';
import type { TlsOptions } from '#src/rpc/transport.js';
import { nodeRuntime } from '#src/runtime/index.js';
import {
  type History,
  HistoryRecorder,
  type KeyValueInput,
  type KeyValueOutput,
} from '#src/testing/linearizability/index.js';
import { Lane } from './lane.js';

/** Begins a part of the run; each lane has a client of its own. */
export interface BeginCommand {
  readonly kind: 'begin';
  readonly name: string;
  readonly groupUuid: string;
  readonly peers: readonly RaftPeer[];
  readonly tls: TlsOptions | undefined;
  readonly lanes: number;
  readonly seed: number;
  readonly keys: readonly string[];
  /** The writes of the first lane are so much larger. */
  readonly paddingBytes: number;
}
export type ClientCommand = BeginCommand | { readonly kind: 'stop' };

export type ChaosHistory = History<KeyValueInput, KeyValueOutput>;

let stop: () => void = () => undefined;

async function runLanes(command: BeginCommand): Promise<ChaosHistory> {
  const { groupUuid, keys, lanes, name, peers, seed, tls } = command;
  // Uses the system's monotonic clock, which all processes share.
  const recorder = new HistoryRecorder<KeyValueInput, KeyValueOutput>(nodeRuntime().clock);
  const group = createGroup(RaftGroupId.parse(groupUuid), peers);
  let isOver = false;
  stop = () => {
    isOver = true;
  };
  const clients = Array.from({ length: lanes }, () =>
    RaftClient.create({ group, ...(tls === undefined ? {} : { tls: { default: tls } }) }),
  );
  await Promise.all(
    clients.map((client, i) =>
      new Lane({
        name: `${name}.${i}`,
        client,
        serverIds: peers.map(({ id }) => id),
        recorder,
        random: new SeededRandom(seed + i),
        keys,
        paddingBytes: i === 0 ? command.paddingBytes : 0,
        isOver: () => isOver,
      }).run(),
    ),
  );
  await Promise.all(clients.map((client) => client.close()));
  return recorder.history;
}

process.on('message', (command: ClientCommand) => {
  if (command.kind === 'stop') stop();
  else void runLanes(command).then((history) => process.send?.(history));
});
process.on('disconnect', () => process.exit(0));
