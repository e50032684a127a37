import type { S3Error } from '../errors.js';
import { element, leaf, XML_DECLARATION } from '../xml/write.js';
import type { Exchange } from './exchange.js';

/** A response whose body, if it has one, is a document. */
export interface Reply {
  /** Default: 200. */
  readonly status?: number;
  /** Names and values, alternating. */
  readonly headers?: readonly string[];
  /** The root element. */
  readonly xml?: string;
  readonly json?: string;
  /** Any other body. Its type is in `headers`. */
  readonly bytes?: Buffer;
}

export const NO_CONTENT: Reply = { status: 204 };
export const XML_TYPE = ['Content-Type', 'application/xml'] as const;

export function sendReply(exchange: Exchange, reply: Reply): Promise<void> {
  const { status = 200, headers = [], xml, json, bytes } = reply;
  if (bytes !== undefined) {
    exchange.begin(status, headers, bytes.length);
    return exchange.end(bytes);
  }
  // A slow operation has sent its head and the declaration already.
  if (exchange.status !== 0) return exchange.end(Buffer.from(xml ?? ''));
  if (xml === undefined && json === undefined) {
    exchange.begin(status, headers, status === 204 || status === 304 ? undefined : 0);
    return exchange.end();
  }
  const body = Buffer.from(json ?? XML_DECLARATION + xml);
  const type = json === undefined ? XML_TYPE : ['Content-Type', 'application/json'];
  exchange.begin(status, [...headers, ...type], body.length);
  return exchange.end(body);
}

export function errorReply(
  error: S3Error,
  resource: string,
  requestId: string,
): Required<Omit<Reply, 'json' | 'bytes'>> {
  const xml = element(
    'Error',
    leaf('Code', error.code),
    leaf('Message', printable(error.message)),
    Object.entries(error.fields).map(([name, value]) => leaf(name, printable(String(value)))),
    leaf('Resource', printable(resource)),
    leaf('RequestId', requestId),
  );
  return { status: error.status, headers: error.headers, xml };
}

/** XML parsers refuse most control characters even as references, and would lose the error code. */
function printable(text: string): string {
  return text.replace(/[^\t\n\r -\ufffd]/g, '\ufffd');
}
