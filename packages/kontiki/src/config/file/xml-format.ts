import { isAccessKey } from './key-checks.js';
import { excerpt, refusal, type Setting, type Warnings } from './setting.js';

/** What a strict XML parser reports of a document; comments and instructions are left out. */
export interface XmlHandler {
  open(name: string, attributes: Readonly<Record<string, string>>, line: number): void;
  /** Character data or CDATA, with entities resolved; `line` is where it ends. */
  text(text: string, line: number): void;
  close(): void;
}

const FIELDS = ['name', 'value', 'final'];
/** Documentation of a property, in which anything may stand. */
const NOTES = ['description', 'source', 'tag'];
const DEPTH_MAX = 32;

interface Property {
  readonly line: number;
  readonly fields: Map<string, string>;
}

/**
 * Collects the settings of Hadoop's XML format. Hadoop skips what it does not know; this throws
 * ConfigurationFileError, since a misspelled element would drop a setting.
 */
export class HadoopXmlReader implements XmlHandler {
  readonly settings: Setting[] = [];
  readonly #file: string;
  readonly #warnings: Warnings;
  /** The elements that are open, outermost first. */
  readonly #path: string[] = [];
  #property: Property | undefined;

  constructor(file: string, warnings: Warnings) {
    this.#file = file;
    this.#warnings = warnings;
  }

  open(name: string, attributes: Readonly<Record<string, string>>, line: number): void {
    const parent = this.#path.at(-1);
    const isInNote = this.#isInNote();
    this.#path.push(name);
    if (this.#path.length > DEPTH_MAX) {
      throw this.#refusal(line, `elements are nested more than ${DEPTH_MAX} deep`);
    }
    if (/(^|:)include$/.test(name)) {
      const advice = 'copy its properties here, or give each file with a --conf of its own';
      throw this.#refusal(line, `<${name}> (XInclude) is not supported; ${advice}`);
    }
    if (isInNote && name !== 'property') return;
    if (name === 'configuration' && this.#property === undefined) return;
    if (name === 'property' && parent === 'configuration') {
      this.#property = { line, fields: new Map() };
      for (const [field, text] of Object.entries(attributes)) this.#addField(field, text, line);
    } else if (parent === 'property') {
      this.#addField(name, '', line);
    } else {
      throw this.#refusal(
        line,
        `unexpected element <${excerpt(name)}>; Hadoop XML has <configuration>, in it ` +
          '<property>, and in that <name> and <value>',
      );
    }
  }

  text(text: string, line: number): void {
    if (this.#isInNote()) return;
    const element = this.#path.at(-1) ?? '';
    const fields = this.#property?.fields;
    if (FIELDS.includes(element)) fields?.set(element, `${fields.get(element)}${text}`);
    else if (text.trim() !== '') {
      const firstLine = line - (text.trimStart().split('\n').length - 1);
      throw this.#refusal(firstLine, 'text outside <name> and <value> is not read; remove it');
    }
  }

  close(): void {
    if (this.#path.pop() !== 'property' || this.#property === undefined) return;
    this.#finish(this.#property);
    this.#property = undefined;
  }

  #isInNote(): boolean {
    return this.#path.some((name) => NOTES.includes(name));
  }

  #addField(name: string, text: string, line: number): void {
    if (NOTES.includes(name)) return;
    if (!FIELDS.includes(name)) {
      const known = [...FIELDS, ...NOTES].join(', ');
      throw this.#refusal(line, `a <property> has no "${excerpt(name)}", only ${known}`);
    }
    if (this.#property?.fields.has(name) === true) {
      throw this.#refusal(line, `a second <${name}> in one <property>; remove one`);
    }
    this.#property?.fields.set(name, text);
  }

  #finish({ line, fields }: Property): void {
    const key = fields.get('name')?.trim() ?? '';
    if (key === '') throw this.#refusal(line, 'this <property> has no <name>');
    const final = fields.get('final')?.trim().toLowerCase() ?? 'false';
    if (final !== 'true' && final !== 'false') {
      throw this.#refusal(line, `<final> of ${excerpt(key)} must be true or false`);
    }
    const at = { file: this.#file, line };
    const value = fields.get('value');
    if (isAccessKey(key) && value === undefined) {
      throw this.#refusal(line, `${key} has no <value>; write * for everybody, or names`);
    }
    // Hadoop takes an empty value for none. For an access rule that would admit everybody.
    if (value === undefined || (value === '' && !isAccessKey(key))) {
      this.#warnings.add(at, `${excerpt(key)} has no value, so this <property> is ignored`);
    } else this.settings.push({ key, value, ...at, isFinal: final === 'true' });
  }

  #refusal(line: number, reason: string): Error {
    return refusal({ file: this.#file, line }, reason);
  }
}
