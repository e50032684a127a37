import { isUtf8 } from 'node:buffer';
import { messageOf } from '../../model/errors.js';
import { S3Error } from '../errors.js';

const MAX_DEPTH = 16;
const MAX_ELEMENTS = 100_000;

export function malformedXml(problem: string): S3Error {
  return new S3Error('MalformedXML', `The XML of the request is not valid: ${problem}.`);
}

/** An element of a request, without its namespace. Text is kept exactly as it was sent. */
export class XmlElement {
  readonly name: string;
  readonly children: XmlElement[] = [];
  text = '';

  constructor(name: string) {
    this.name = name;
  }

  all(name: string): XmlElement[] {
    return this.children.filter((child) => child.name === name);
  }

  /** The child of this name, which may occur once. */
  child(name: string): XmlElement | undefined {
    const found = this.all(name);
    if (found.length > 1) throw malformedXml(`${this.name} has more than one ${name}`);
    return found[0];
  }

  required(name: string): XmlElement {
    const found = this.child(name);
    if (found === undefined) throw malformedXml(`${this.name} has no ${name}`);
    return found;
  }

  textOf(name: string): string | undefined {
    return this.child(name)?.text;
  }

  integerOf(name: string): number | undefined {
    const text = this.textOf(name)?.trim();
    if (text === undefined) return undefined;
    if (!/^-?\d{1,15}$/.test(text)) throw malformedXml(`${name} must be an integer`);
    return Number(text);
  }

  booleanOf(name: string): boolean | undefined {
    const text = this.textOf(name)?.trim().toLowerCase();
    if (text === undefined) return undefined;
    if (text !== 'true' && text !== 'false') throw malformedXml(`${name} must be true or false`);
    return text === 'true';
  }

  /** Refuses other children: a misspelt filter or version id would widen a deletion. */
  allowOnly(...names: readonly string[]): this {
    const other = this.children.find((child) => !names.includes(child.name));
    if (other !== undefined) throw malformedXml(`${this.name} cannot contain ${other.name}`);
    return this;
  }
}

let saxes: Promise<typeof import('saxes')> | undefined;

/** Loads the parser at its first use, and only once: a simulated run cannot wait for the loader. */
export function loadSaxes(): Promise<typeof import('saxes')> {
  saxes ??= import('saxes');
  return saxes;
}

/** Parses a request document whose root element must have one of these names. */
export async function parseXml(
  bytes: Buffer,
  ...rootNames: readonly string[]
): Promise<XmlElement> {
  if (!isUtf8(bytes)) throw malformedXml('it is not UTF-8');
  const { SaxesParser } = await loadSaxes();
  // XML 1.1 would turn U+0085 and U+2028 in a key into line feeds.
  const parser = new SaxesParser({ defaultXMLVersion: '1.0', forceXMLVersion: true });
  const top = new XmlElement('the document');
  const open = [top];
  let count = 0;
  const addText = (text: string): void => {
    (open.at(-1) ?? top).text += text;
  };
  parser.on('doctype', () => {
    throw malformedXml('a DOCTYPE is not allowed');
  });
  const countOne = (): void => {
    if (++count <= MAX_ELEMENTS) return;
    throw malformedXml(`it has more than ${MAX_ELEMENTS} elements and attributes`);
  };
  parser.on('attribute', countOne);
  parser.on('opentag', ({ name }) => {
    if (open.length > MAX_DEPTH) throw malformedXml(`it is more than ${MAX_DEPTH} levels deep`);
    countOne();
    const child = new XmlElement(name.slice(name.indexOf(':') + 1));
    open.at(-1)?.children.push(child);
    open.push(child);
  });
  parser.on('closetag', () => open.pop());
  parser.on('text', addText);
  parser.on('cdata', addText);
  try {
    parser.write(bytes.toString().trimStart()).close();
  } catch (error) {
    throw error instanceof S3Error ? error : malformedXml(messageOf(error).replace(/\.$/, ''));
  }
  const [document] = top.children;
  if (document === undefined || !rootNames.includes(document.name)) {
    throw malformedXml(`the root element must be ${rootNames[0]}`);
  }
  return document;
}
