import assert from 'node:assert/strict';
import { InvalidArgumentError } from '#src/common/errors.js';
import { formatPropertiesEntry, parseProperties } from '#src/common/properties.js';
import { ConfigurationError } from '#src/config/errors.js';
import { SizeInBytes } from '#src/config/size-in-bytes.js';
import { TimeDuration } from '#src/config/time-duration.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import { parsePeers } from '#src/protocol/peer-syntax.js';
import { parseRetryPauses, parseRetryPolicy } from '#src/protocol/retry/parse.js';
import { decodeBinary, encodeBinary } from '#src/rpc/grpc/metadata.js';
import { decodeMessage, encodeMessage, truncateMessage } from '#src/rpc/grpc/percent.js';
import { parseTimeout } from '#src/rpc/grpc/timeout.js';
import { nodeRuntime } from '#src/runtime/index.js';
import { formatMd5Line, parseMd5Line } from '#src/statemachine/md5.js';
import { type FuzzTarget, orRefused, textBytes, textOf } from '../target.test-support.js';

function textTarget(
  name: string,
  seeds: readonly string[],
  words: readonly string[],
  run: (text: string) => void,
): FuzzTarget {
  return {
    name,
    seeds: seeds.map(textBytes),
    words,
    sizeMaxBytes: 400,
    run: (input) => run(textOf(input)),
  };
}

const PROPERTIES = textTarget(
  'java-properties',
  ['#\n#Mon Nov 30 20:42:27 UTC 2026\nvotedFor=s1\nterm=3\n', 'a\\ b: c\\\n  d\n!x\ny'],
  ['\\u0041', '\\\n', '\\', '=', ':', ' ', '\r\n', '#', '\f'],
  (text) => {
    const read = orRefused(() => parseProperties(text), InvalidArgumentError);
    if (read === undefined) return;
    const lines = [...read].map(([key, value]) => formatPropertiesEntry(key, value));
    assert.deepEqual(parseProperties(lines.join('\n')), read, 'written and read, it differs');
  },
);

const PEERS = textTarget(
  'peers',
  ['n0:127.0.0.1:9000', 'a:host:1:2:3:4,b:[::1]:65535', 's1:host.example:9872:9873'],
  [':', ',', '[::1]', '65535', '65536', 'n0:h:1', ' '],
  (text) => {
    const peers = orRefused(() => parsePeers(text), InvalidArgumentError);
    for (const { id, address } of peers ?? []) {
      assert.ok(id.length > 0);
      assert.match(address, /:\d{1,5}$/);
    }
  },
);

const GROUP_IDS = textTarget(
  'group-id',
  ['02511d47-d67c-49a3-9011-abb3109a44c1', 'sixteen letters!', 'demoRaftGroup123'],
  ['-', '0', 'é'],
  (text) => {
    const id = orRefused(() => RaftGroupId.parse(text), InvalidArgumentError);
    if (id !== undefined) assert.ok(RaftGroupId.parse(id.uuid).equals(id));
  },
);

const AMOUNTS = textTarget(
  'amounts',
  ['150ms', '10s', '64MB', '1_000', '1h', '-3us', '8 KB'],
  ['ms', 'min', 'days', 'KB', 'E', '_', '-', '9223372036854775807'],
  (text) => {
    const duration = orRefused(() => TimeDuration.parse(text, 'ms'), InvalidArgumentError);
    if (duration !== undefined) {
      assert.equal(TimeDuration.parse(`${duration}`, 'ns').compare(duration), 0);
    }
    const size = orRefused(() => SizeInBytes.parse(text), InvalidArgumentError);
    if (size !== undefined) assert.ok(Number.isInteger(size.sizeBytes));
  },
);

const RETRY_POLICIES = textTarget(
  'retry-policy',
  [
    '1ms,10, 1s,20, 5s,1000',
    'ExponentialBackoffRetry,100ms,5s,100',
    'MultipleLinearRandomRetry,1ms,10',
  ],
  [',', '2147483647', '9223372036854775807d', '0', 'ExponentialBackoffRetry,'],
  (text) => {
    const { random } = nodeRuntime();
    orRefused(() => parseRetryPolicy(text, 'key', random), ConfigurationError);
    const pauses = orRefused(() => parseRetryPauses(text, 'key'), ConfigurationError);
    for (const [sleepMs, count] of pauses ?? []) assert.ok(sleepMs >= 0 && count > 0);
  },
);

const MD5 = textTarget(
  'md5-file',
  [
    'd41d8cd98f00b204e9800998ecf8427e *snapshot.1_2\n',
    'd41d8cd98f00b204e9800998ecf8427e  /a/b/snapshot.1_2',
  ],
  ['snapshot.1_2', ' *', '\r', '/', '\n'],
  (text) => {
    const digest = parseMd5Line(text, 'snapshot.1_2');
    if (digest === undefined) return;
    assert.equal(digest.length, 16);
    assert.ok(text.trimStart().startsWith(Buffer.from(digest).toString('hex')));
    assert.deepEqual(parseMd5Line(formatMd5Line(digest, 'snapshot.1_2'), 'snapshot.1_2'), digest);
  },
);

const HEADERS = textTarget(
  'grpc-headers',
  ['100m', '3000000u', 'caf%C3%A9 100%25', 'AAEC,AwQ='],
  ['%C3%A9', '%', '%F0%9F%98%80', '%2', '=', ','],
  (text) => {
    const timeoutMs = orRefused(() => parseTimeout(text), InvalidArgumentError);
    assert.ok(timeoutMs === undefined || timeoutMs >= 0);
    const coded = encodeMessage(text);
    assert.match(coded, /^[\x20-\x7e]*$/);
    assert.equal(decodeMessage(coded), Buffer.from(text).toString());
    decodeMessage(text);
    const limit = text.length >> 1;
    const short = truncateMessage(coded, limit);
    assert.ok(short.length <= limit || coded.length <= limit);
    assert.ok(!decodeMessage(short).includes('\uFFFD') || text.includes('\uFFFD'), 'it was cut');
    const bytes = decodeBinary(text);
    assert.deepEqual(decodeBinary(encodeBinary(bytes)), bytes);
  },
);

export const TEXT_TARGETS: readonly FuzzTarget[] = [
  PROPERTIES,
  PEERS,
  GROUP_IDS,
  AMOUNTS,
  RETRY_POLICIES,
  MD5,
  HEADERS,
];
