import type * as Saxes from 'saxes';
import { refusal } from '../config/file/setting.js';
import type { XmlHandler } from '../config/file/xml-format.js';
import { requirePackage } from './native-module.js';

/**
 * Reports a well-formed XML document to `handler`. It reads no other file and knows no entities but
 * XML's five. Throws ConfigurationFileError.
 */
export function parseXml(text: string, file: string, handler: XmlHandler): void {
  // Loaded on first use: most commands never see XML, and start-up time counts.
  const { SaxesParser } = requirePackage('saxes') as typeof Saxes;
  const parser = new SaxesParser();
  let tagLine = 1;
  parser.on('error', (error) => {
    const reason = error.message.replace(/^\d+:\d+: /, '').replace(/\.$/, '');
    throw refusal({ file, line: parser.line }, `malformed XML: ${reason}`, error);
  });
  parser.on('doctype', (content) => {
    throw refusal(
      { file, line: parser.line - (content.split('\n').length - 1) },
      `DOCTYPE is not supported; remove it, and write \${name} in place of its entities`,
    );
  });
  parser.on('opentagstart', () => {
    // In column 0 the parser has just read the line end that follows the name.
    tagLine = parser.column === 0 ? parser.line - 1 : parser.line;
  });
  parser.on('opentag', ({ name, attributes }) => handler.open(name, attributes, tagLine));
  parser.on('text', (content) => handler.text(content, parser.line));
  parser.on('cdata', (content) => handler.text(content, parser.line));
  parser.on('closetag', () => handler.close());
  parser.write(text).close();
}
