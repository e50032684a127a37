/** Random input for the gateway's parsers: each returns a right result, or throws an S3Error. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { nodeRuntime } from 'kontiki';
import { readCredentials } from '../auth/index.js';
import { checkPolicy } from '../auth/post-policy.js';
import { AwsChunkedDecoder } from '../body/aws-chunked.js';
import { Form } from '../body/form.js';
import { S3Error } from '../errors.js';
import { uriEncodePath } from '../http/encoding.js';
import { parseRequest } from '../http/request.js';
import { parseCopySource } from '../operations/copy.js';
import { decodeToken, encodeToken } from '../operations/listing.js';
import { parseRange } from '../operations/ranges.js';
import { routeOf } from '../routes.js';
import { parseXml } from '../xml/parse.js';
import * as shape from '../xml/shape.js';
import { leaf } from '../xml/write.js';

const RUNS = { numRuns: Number(process.env['FUZZ_RUNS'] ?? 100) };
const from = (...units: string[]) => fc.string({ unit: fc.constantFrom(...units), maxLength: 12 });
const anyText = fc.string({ unit: 'binary', minLength: 1 });
const cuts = fc.array(fc.integer({ min: 1, max: 30 }), { minLength: 1 });

/** Undefined after a refusal. */
async function attempt<Result>(parse: () => Result): Promise<Awaited<Result> | undefined> {
  try {
    return await parse();
  } catch (error) {
    if (error instanceof S3Error) return undefined;
    throw error;
  }
}

function split(text: string, sizes: readonly number[]): Buffer[] {
  const slices: Buffer[] = [];
  for (let rest = Buffer.from(text, 'latin1'); rest.length > 0; ) {
    const size = sizes[slices.length % sizes.length];
    slices.push(rest.subarray(0, size));
    rest = rest.subarray(size);
  }
  return slices;
}

/** `valid` with one slice replaced. */
function mutated(valid: string): fc.Arbitrary<string> {
  const junk = from(
    '\r\n',
    '\n',
    '%',
    '/',
    '=',
    '&',
    ',',
    ' ',
    '0',
    '9',
    '-',
    ':',
    '"',
    '<',
    '\xff',
  );
  return fc
    .tuple(fc.nat(valid.length), fc.nat(8), junk)
    .map(([at, length, text]) => valid.slice(0, at) + text + valid.slice(at + length));
}

describe('aws-chunked', () => {
  function decode(slices: Buffer[]) {
    const decoder = new AwsChunkedDecoder(undefined);
    const data = Buffer.concat(slices.flatMap((slice) => decoder.push(slice))).toString('latin1');
    return { data, trailers: [...decoder.end()] };
  }

  it('returns the data however it is split, and refuses it without its last chunk', async () => {
    const chunks = fc.array(from('\r\n', '0', 'a', ';', '\xff').filter((chunk) => chunk !== ''));
    const property = fc.property(chunks, cuts, fc.nat(), (data, sizes, length) => {
      const body = data.map((chunk) => `${chunk.length.toString(16)}\r\n${chunk}\r\n`).join('');
      const expected = { data: data.join(''), trailers: [['a', 'b']] };
      assert.deepEqual(decode(split(`${body}0\r\nA: b\r\n\r\n`, sizes)), expected);
      const short = `${body}0\r`.slice(0, length % (body.length + 3));
      assert.throws(() => decode(split(short, sizes)), { code: 'IncompleteBody' });
    });
    await fc.assert(property, RUNS);
  });

  it('decides on a corrupted body the same way, however it is split', async () => {
    const bodies = mutated('3\r\nabc\r\na;chunk-signature=00\r\n0123456789\r\n0\r\na:b\r\n\r\n');
    const property = fc.property(bodies, cuts, async (body, sizes) => {
      const whole = await attempt(() => decode(split(body, [1000])));
      assert.deepEqual(await attempt(() => decode(split(body, sizes))), whole);
    });
    await fc.assert(property, RUNS);
  });
});

describe('forms', () => {
  const part = (name: string) => `--edge\r\nContent-Disposition: form-data; name="${name}"\r\n\r\n`;
  const formOf = (key: string, file: string) =>
    `${part('key')}${key}\r\n${part('file')}${file}\r\n--edge--\r\n`;
  async function read(slices: Buffer[], timeoutMs = Number.POSITIVE_INFINITY) {
    const contentType = 'multipart/form-data; boundary=edge';
    const options = { contentType, maxBytes: 1000, timeoutMs, runtime: nodeRuntime() };
    const form = await Form.open({ read: async () => slices.shift() }, options);
    const chunks: Buffer[] = [];
    for (let bytes = await form.read(); bytes; bytes = await form.read()) chunks.push(bytes);
    return [form.fields.get('key'), Buffer.concat(chunks).toString('latin1')];
  }

  it('returns the file however it is split, and refuses it without its end', async () => {
    const content = from('\r\n', '\r', '\r\n--edg', '-', 'a', '\r\n\r\n');
    const property = fc.property(content, content, cuts, fc.nat(), async (key, file, sizes, at) => {
      const body = formOf(key, file);
      assert.deepEqual(await read(split(body, sizes)), [key, file]);
      const short = body.slice(0, at % (body.length - 'e--\r\n'.length));
      await assert.rejects(read(split(short, sizes)), S3Error);
    });
    await fc.assert(property, RUNS);
  });

  it('limits the time that the fields take in all', async () => {
    await assert.rejects(read(split(formOf('k', 'data'), [1]), 0), { code: 'RequestTimeout' });
  });

  it('reads or refuses a corrupted form', async () => {
    const property = fc.property(mutated(formOf('k', 'data')), cuts, async (body, sizes) => {
      await attempt(() => read(split(body, sizes)));
    });
    await fc.assert(property, RUNS);
  });

  it('allows by a random policy only a field that it names', async () => {
    const word = fc.constantFrom(
      'eq',
      'starts-with',
      'content-length-range',
      '$key',
      'k',
      '',
      1,
      -1,
    );
    const condition = fc.oneof(fc.array(word, { maxLength: 4 }), fc.jsonValue({ maxDepth: 1 }));
    const document = fc.record({
      expiration: fc.constant('2999-01-01T00:00:00Z'),
      conditions: fc.array(condition, { maxLength: 2 }),
    });
    const property = fc.property(fc.oneof(document, fc.jsonValue()), async (policy) => {
      const text = JSON.stringify(policy);
      const range = await attempt(() =>
        checkPolicy(Buffer.from(text).toString('base64'), new Map([['key', 'k']]), 0),
      );
      assert.ok(range === undefined || /key/i.test(text));
    });
    await fc.assert(property, RUNS);
  });
});

describe('request heads', () => {
  it('returns every key and token as it was encoded', async () => {
    const property = fc.property(anyText, (key) => {
      const path = `/bucket/${uriEncodePath(key)}`;
      assert.equal(parseRequest({ method: 'GET', url: path, rawHeaders: [] }, []).key, key);
      assert.equal(parseCopySource(`${path}?versionId=null`).key, key);
      assert.equal(decodeToken(encodeToken(key)), key);
    });
    await fc.assert(property, RUNS);
  });

  it('accepts no corrupted credentials', async () => {
    const time = '20240101T000000Z';
    const credential = 'KEY/20240101/r/s3/aws4_request';
    const v4 = `X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=${credential}&X-Amz-Date=${time}`;
    const urls = [
      `/b/k%C3%A9?${v4}&X-Amz-Expires=9&X-Amz-SignedHeaders=host&X-Amz-Signature=00&x-amz-meta-a=b`,
      '/b/k?AWSAccessKeyId=KEY&Expires=1999999999&Signature=AA%3D&acl',
    ];
    const headers = [
      `AWS4-HMAC-SHA256 Credential=${credential}, SignedHeaders=host;x-amz-date, Signature=00`,
      'AWS KEY:AA==',
    ];
    const byUrl = fc.oneof(...urls.map(mutated)).map((url) => ({ url, rawHeaders: [] }));
    const dates = fc.oneof(
      fc.constant(time),
      mutated(time),
      mutated('Mon, 01 Jan 2024 00:00:00 GMT'),
    );
    const byHeader = fc.tuple(fc.oneof(...headers.map(mutated)), dates).map(([value, date]) => ({
      url: '/b/k',
      rawHeaders: ['Authorization', value, 'x-amz-date', date, 'x-amz-content-sha256', 'a'],
    }));
    const property = fc.property(fc.oneof(byUrl, byHeader), async (message) => {
      const isVerified = await attempt(() => {
        const request = parseRequest({ method: 'PUT', ...message }, ['localhost']);
        const credentials = readCredentials(request);
        routeOf(request);
        credentials?.verify('secret', Date.UTC(2024, 0, 1));
        return credentials !== undefined;
      });
      assert.notEqual(isVerified, true);
    });
    await fc.assert(property, RUNS);
  });

  it('never selects a range outside the object', async () => {
    const property = fc.property(
      from('-', '0', '7', '9'.repeat(20), ','),
      fc.nat(99),
      async (text, size) => {
        const range = await attempt(() => parseRange(`bytes=${text}`, size));
        assert.ok(!range || (range.start >= 0 && range.start < range.end && range.end <= size));
      },
    );
    await fc.assert(property, RUNS);
  });
});

describe('XML', () => {
  const TEXT = { roots: ['a'], shape: shape.text };
  const PARENT = { roots: ['a'], shape: shape.elements({ b: shape.required(shape.text) }) };

  it('reads back all text that XML can carry', async () => {
    const text = from(
      '<',
      '&',
      ']]>',
      '"',
      '\r',
      '\n',
      '\t',
      ' ',
      '\x85',
      '\u2028',
      '0',
      '\u{1f600}',
    );
    const property = fc.property(text, async (value) => {
      assert.equal(await parseXml(Buffer.from(leaf('a', value)), TEXT), value);
    });
    await fc.assert(property, RUNS);
  });

  it('reads or refuses a corrupted document', async () => {
    const valid = '<?xml version="1.0"?><a xmlns="x"><b>1&amp;&#x41;<![CDATA[c]]></b><!--d--></a>';
    const property = fc.property(mutated(valid), async (text) => {
      const document = await attempt(() => parseXml(Buffer.from(text, 'latin1'), PARENT));
      assert.equal(typeof (document?.b ?? ''), 'string');
    });
    await fc.assert(property, RUNS);
  });
});
