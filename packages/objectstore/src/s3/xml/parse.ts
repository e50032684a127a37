import { isAscii } from 'node:buffer';
import { messageOf } from '../../model/errors.js';
import { S3Error } from '../errors.js';
import { malformedXml, type Shape, type XmlElement } from './shape.js';

const MAX_DEPTH = 16;
const MAX_ELEMENTS = 100_000;
const BYTE_ORDER_MARKS: Readonly<Record<string, string>> = { fffe: 'utf-16le', feff: 'utf-16be' };

let saxes: Promise<typeof import('saxes')> | undefined;

/** Loads the parser at its first use, and only once: a simulated run cannot wait for the loader. */
export function loadSaxes(): Promise<typeof import('saxes')> {
  saxes ??= import('saxes');
  return saxes;
}

/** A kind of request document. */
export interface DocumentType<Value> {
  /** The name of the root element, and then any others that clients use for it. */
  readonly roots: readonly string[];
  readonly shape: Shape<Value>;
}

export async function parseXml<Value>(bytes: Buffer, type: DocumentType<Value>): Promise<Value> {
  const document = await parseElements(decode(bytes));
  if (document !== undefined && type.roots.includes(document.name)) return type.shape(document);
  throw malformedXml(`the root element must be ${type.roots[0]}`);
}

/** Reads UTF-8, or UTF-16 with a byte order mark. */
function decode(bytes: Buffer): string {
  const encoding = BYTE_ORDER_MARKS[bytes.toString('hex', 0, 2)] ?? 'utf-8';
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes).trimStart();
  } catch {
    throw malformedXml('it is not UTF-8');
  }
  const declared = /^<\?xml[^>]*?encoding\s*=\s*["']([\w.-]{1,40})/.exec(text.slice(0, 200))?.[1];
  if (declared === undefined || /^utf-?(8|16)/i.test(declared) || isAscii(bytes)) return text;
  throw malformedXml(`it declares the encoding ${declared}, and must be UTF-8`);
}

const localName = (name: string): string => name.slice(name.indexOf(':') + 1);

async function parseElements(text: string): Promise<XmlElement | undefined> {
  const { SaxesParser } = await loadSaxes();
  // XML 1.1 would turn U+0085 and U+2028 in a key into line feeds.
  const parser = new SaxesParser({ defaultXMLVersion: '1.0', forceXMLVersion: true });
  const top: XmlElement = { name: 'the document', attributes: [], children: [], text: '' };
  const open = [top];
  let count = 0;
  const addText = (more: string): void => {
    (open.at(-1) ?? top).text += more;
  };
  parser.on('doctype', () => {
    throw malformedXml('a DOCTYPE is not allowed');
  });
  const countOne = (): void => {
    if (++count <= MAX_ELEMENTS) return;
    throw malformedXml(`it has more than ${MAX_ELEMENTS} elements and attributes`);
  };
  parser.on('attribute', countOne);
  parser.on('opentag', (tag) => {
    if (open.length > MAX_DEPTH) throw malformedXml(`it is more than ${MAX_DEPTH} levels deep`);
    countOne();
    const attributes = Object.entries(tag.attributes)
      .filter(([name]) => !/^xmlns(:|$)/.test(name))
      .map(([name, value]) => [localName(name), value] as const);
    const child: XmlElement = { name: localName(tag.name), attributes, children: [], text: '' };
    open.at(-1)?.children.push(child);
    open.push(child);
  });
  parser.on('closetag', () => open.pop());
  parser.on('text', addText);
  parser.on('cdata', addText);
  try {
    parser.write(text).close();
  } catch (error) {
    throw error instanceof S3Error ? error : malformedXml(messageOf(error).replace(/\.$/, ''));
  }
  return top.children[0];
}
