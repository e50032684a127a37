import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js';

const SCHEMAS = new URL('../../../../docs/schemas/', import.meta.url);

const ajv = new Ajv2020({ allErrors: true, strict: true, allowUnionTypes: true });
const validators = new Map<string, ValidateFunction>();

/** The validator for version 1 of a published schema. */
function validatorOf(name: string): ValidateFunction {
  let validate = validators.get(name);
  if (validate === undefined) {
    validate = ajv.compile(JSON.parse(readFileSync(new URL(`${name}-1.json`, SCHEMAS), 'utf8')));
    validators.set(name, validate);
  }
  return validate;
}

/** Parses `text` as JSON, and fails with the violations if it does not match the schema. */
export function parseBySchema<T>(name: string, text: string): T {
  const validate = validatorOf(name);
  const value: unknown = JSON.parse(text);
  assert.ok(validate(value), `${ajv.errorsText(validate.errors)}: ${text}`);
  return value as T;
}
