import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import type { SeededRandom } from '../../common/seeded-random.js';
import {
  ArithmeticStateMachine,
  encodeAssignment,
  encodeExpression,
  parseExpression,
  variable,
} from '../../examples/arithmetic/index.js';
import { CounterStateMachine, GET, INCREMENT } from '../../examples/counter/index.js';
import {
  FileStoreRequestProtoSchema,
  ReadRequestProtoSchema,
} from '../../examples/filestore/gen/filestore_pb.js';
import { encodeWrite, FileStoreStateMachine } from '../../examples/filestore/index.js';
import { CommandSchema, QuerySchema } from '../../recipes/store/gen/store_pb.js';
import { StoreStateMachine } from '../../recipes/store/index.js';
import { encodeTransaction, type StoreOperation } from '../../recipes/transaction.js';
import type { StateMachineSubject } from './index.js';

const encoder = new TextEncoder();
const NAMES = ['a', 'b', 'c'];

export const counter: StateMachineSubject = {
  create: ({ fileSystem }) => new CounterStateMachine({ fs: fileSystem }),
  *transactions(random) {
    for (;;) yield random.fraction() < 0.2 ? encoder.encode('DECREMENT') : INCREMENT;
  },
  queries: [GET, encoder.encode('PUT')],
};

export const arithmetic: StateMachineSubject = {
  create: ({ fileSystem }) => new ArithmeticStateMachine({ fs: fileSystem }),
  *transactions(random) {
    for (;;) {
      const [name = 'a', left = 'a', right = 'b'] = random.shuffle(NAMES);
      const operator = random.pick(['+', '*', '-']);
      const number = Math.floor(random.fraction() * 10);
      const text = random.fraction() < 0.5 ? `${number}` : `${left}${operator}${right}`;
      yield encodeAssignment({ name, expression: parseExpression(text) });
    }
  },
  queries: NAMES.map((name) => encodeExpression(variable(name))),
};

/** Appends to, overwrites and deletes files. Some requests conflict with the current state. */
function* fileTransactions(random: SeededRandom): Iterable<Uint8Array> {
  const sizes = new Map<string, number>();
  for (;;) {
    const path = random.pick(NAMES) ?? 'a';
    const size = sizes.get(path) ?? 0;
    if (random.fraction() < 0.15) {
      sizes.delete(path);
      const value = { path: encoder.encode(path) };
      const request = create(FileStoreRequestProtoSchema, { Request: { case: 'delete', value } });
      yield toBinary(FileStoreRequestProtoSchema, request);
      continue;
    }
    const isNew = random.fraction() < 0.2;
    const offset = isNew ? 0 : size;
    const data = encoder.encode(`${path}${offset}`.repeat(1 + Math.floor(random.fraction() * 4)));
    sizes.set(path, offset + data.length);
    yield encodeWrite(path, offset, data, { close: random.fraction() < 0.1 });
  }
}

function readOf(path: string, offset: number, length: number): Uint8Array {
  const request = create(ReadRequestProtoSchema, {
    path: encoder.encode(path),
    offset: BigInt(offset),
    length: BigInt(length),
  });
  return toBinary(ReadRequestProtoSchema, request);
}

export const fileStore: StateMachineSubject = {
  create: ({ fileSystem }) => new FileStoreStateMachine({ fs: fileSystem }),
  transactions: fileTransactions,
  queries: NAMES.flatMap((name) => [1, 4, 10, 20, 40].map((length) => readOf(name, 0, length))),
};

/** Writes with and without leases, conditions and prefixes; some are refused. */
function* storeTransactions(random: SeededRandom): Iterable<Uint8Array> {
  const send = (command: Parameters<typeof create<typeof CommandSchema>>[1]) =>
    toBinary(CommandSchema, create(CommandSchema, command));
  yield send({ command: { case: 'grantLease', value: { ttlMs: 60_000 } } });
  for (;;) {
    const [key = 'a', other = 'b'] = random.shuffle(NAMES);
    const lease = random.fraction() < 0.2 ? { lease: { id: 1 } } : {};
    const operations: StoreOperation[] = [
      { put: key, value: `${random.fraction()}`, ...lease },
      { put: key, value: key, sequential: true },
      { delete: key },
      { deletePrefix: `${key}0` },
      { get: other },
      { put: '', value: 'refused' },
    ];
    const operation = random.pick(operations) ?? { get: key };
    const transaction = { if: [{ key: other, exists: random.fraction() < 0.5 }], do: [operation] };
    yield send({ command: { case: 'transaction', value: encodeTransaction(transaction) } });
  }
}

const STORE_QUERIES: readonly MessageInitShape<typeof QuerySchema>[] = [
  { query: { case: 'ranges', value: { ranges: [{ prefix: true }] } } },
  { query: { case: 'watch', value: { prefix: true, afterRevision: 1 } } },
  { query: { case: 'lease', value: 1 } },
];

export const store: StateMachineSubject = {
  create: ({ fileSystem }) => new StoreStateMachine({ fs: fileSystem }),
  transactions: storeTransactions,
  queries: STORE_QUERIES.map((query) => toBinary(QuerySchema, create(QuerySchema, query))),
};
