/**
 * The shapes of request documents. A shape turns an element into a value, and refuses whatever it
 * does not declare: a filter or a version id that is passed over would widen a deletion.
 */
import { notImplemented, S3Error } from '../errors.js';

/** An element without its namespace. Text is kept exactly as it was sent. */
export interface XmlElement {
  readonly name: string;
  /** Without the declarations of namespaces. */
  readonly attributes: readonly (readonly [name: string, value: string])[];
  readonly children: XmlElement[];
  text: string;
}

export type Shape<Value> = (element: XmlElement) => Value;
export type ValueOf<S> = S extends Shape<infer Value> ? Value : never;

/** Reads all children of one name. */
type Field<Value> = (found: readonly XmlElement[], name: string, parent: string) => Value;

export function malformedXml(problem: string): S3Error {
  return new S3Error('MalformedXML', `The XML of the request is not valid: ${problem}.`);
}

const shortened = (name: string): string => (name.length > 64 ? `${name.slice(0, 64)}...` : name);

function refuseAttributes({ name, attributes: [attribute] }: XmlElement): void {
  if (attribute === undefined) return;
  throw malformedXml(`${name} cannot have the attribute ${shortened(attribute[0])}`);
}

/** Any text, with its white space. It may be empty. */
export const text: Shape<string> = (element) => {
  refuseAttributes(element);
  const [child] = element.children;
  if (child === undefined) return element.text;
  throw malformedXml(`${element.name} holds text, and cannot contain ${shortened(child.name)}`);
};

/** Text without the white space around it, which must leave something. */
export const word: Shape<string> = (element) => {
  const value = text(element).trim();
  if (value === '') throw malformedXml(`${element.name} is empty`);
  return value;
};

export const integer: Shape<number> = (element) => {
  const value = word(element);
  if (!/^-?\d{1,15}$/.test(value)) throw malformedXml(`${element.name} must be an integer`);
  return Number(value);
};

export const boolean: Shape<boolean> = (element) => {
  const value = word(element).toLowerCase();
  if (value === 'true' || value === 'false') return value === 'true';
  throw malformedXml(`${element.name} must be true or false`);
};

export function oneOf<const Value extends string>(...values: readonly Value[]): Shape<Value> {
  return (element) => {
    const given = word(element);
    const value = values.find((one) => one === given);
    if (value === undefined) throw malformedXml(`${element.name} must be ${values.join(' or ')}`);
    return value;
  };
}

export function optional<Value>(shape: Shape<Value>): Field<Value | undefined> {
  return ([element, another], name, parent) => {
    if (another !== undefined) throw malformedXml(`${parent} has more than one ${name}`);
    return element && shape(element);
  };
}

export function orElse<Value>(shape: Shape<Value>, absent: Value): Field<Value> {
  return (...found) => optional(shape)(...found) ?? absent;
}

export function required<Value>(shape: Shape<Value>): Field<Value> {
  return ([element, another], name, parent) => {
    if (element === undefined) throw malformedXml(`${parent} has no ${name}`);
    if (another !== undefined) throw malformedXml(`${parent} has more than one ${name}`);
    return shape(element);
  };
}

export function repeated<Value>(shape: Shape<Value>, least: 0 | 1 = 0): Field<Value[]> {
  return (found, name, parent) => {
    if (found.length < least) throw malformedXml(`${parent} has no ${name}`);
    return found.map((element) => shape(element));
  };
}

/** A child that is valid at Amazon, and asks for something that this store lacks. */
export function unsupported(what: string): Field<undefined> {
  return (found) => {
    if (found.length > 0) throw notImplemented(what);
    return undefined;
  };
}

/** An element that contains these children in any order, and nothing else. */
export function elements<Fields extends Record<string, Field<unknown>>>(
  fields: Fields,
): Shape<{ readonly [Name in keyof Fields]: ReturnType<Fields[Name]> }> {
  const entries = Object.entries(fields);
  return (element) => {
    const { name: parent, children } = element;
    const expected = (): string => `it holds the elements ${Object.keys(fields).join(', ')}`;
    refuseAttributes(element);
    if (element.text.trim() !== '') throw malformedXml(`${parent} cannot have text; ${expected()}`);
    const other = children.find(({ name }) => !Object.hasOwn(fields, name));
    if (other !== undefined) {
      throw malformedXml(`${parent} cannot contain ${shortened(other.name)}; ${expected()}`);
    }
    const values: Record<string, unknown> = {};
    for (const [name, field] of entries) {
      const found = children.filter((child) => child.name === name);
      values[name] = field(found, name, parent);
    }
    return values as { [Name in keyof Fields]: ReturnType<Fields[Name]> };
  };
}

/** `shape`, on an element that may have one attribute besides. */
export function withAttribute<Value>(
  name: string,
  shape: Shape<Value>,
): Shape<{ readonly attribute: string | undefined; readonly value: Value }> {
  return (element) => {
    const found = element.attributes.find(([one]) => one === name);
    const attributes = element.attributes.filter((one) => one !== found);
    return { attribute: found?.[1], value: shape({ ...element, attributes }) };
  };
}
