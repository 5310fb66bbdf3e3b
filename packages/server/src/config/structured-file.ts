import { readFileSync } from 'node:fs';
import { isObject, isThemisError, type Value, type ValueObject } from '@themisdb/base';
import { parseJson, themisError } from '@themisdb/protocol';
import { parseYaml, placesOf } from './yaml.ts';

/** A file of nested settings, with the position of each. */
export interface StructuredFile {
  readonly path: string;
  readonly value: ValueObject;
  /** Returns the position of the value at a path of keys and list indexes, such as `line 3, column 5`. */
  place(steps: Steps): string;
}

export type Steps = readonly (string | number)[];

/** The maximum file size, which is ample for a handwritten file. */
const bytesMax = 256 * 1024;

/**
 * Reads a file that must hold an object: YAML when it is named `.yaml` or `.yml`, else JSON. Throws
 * CONFIG_INVALID with line and column if the file is malformed.
 */
export function readStructuredFile(path: string): StructuredFile {
  const text = readText(path);
  const value = parse(path, text);
  if (!isObject(value)) throw invalid(path, 'it must hold an object: names and their values');
  // Positions are only needed for error messages. The YAML parser also finds them in JSON.
  let places: ((steps: Steps) => string) | undefined;
  return { path, value, place: (steps) => (places ??= placesOf(text))(steps) };
}

function readText(path: string): string {
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? String(error);
    throw invalid(path, `it cannot be read (${code})`, error);
  }
  if (bytes.length > bytesMax) throw invalid(path, `it is larger than ${bytesMax} bytes`);
  // Windows PowerShell writes UTF-16 with a byte order mark, which YAML 1.2 allows.
  const encoding = { '255,254': 'utf-16le', '254,255': 'utf-16be' }[bytes.subarray(0, 2).join()];
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (error) {
    throw invalid(path, `it is not well-formed ${(encoding ?? 'utf-8').toUpperCase()}`, error);
  }
}

function parse(path: string, text: string): Value {
  if (/\.ya?ml$/i.test(path)) return explained(path, '', () => parseYaml(text) ?? {});
  const hint = ' (files not named .yaml or .yml are read as JSON)';
  return explained(path, hint, () => parseJson(text));
}

/** Runs a parser and adds the file name to its errors. */
function explained<Result>(path: string, hint: string, run: () => Result): Result {
  try {
    return run();
  } catch (error) {
    if (!isThemisError(error)) throw error;
    throw invalid(path, error.message + hint, error);
  }
}

function invalid(path: string, why: string, cause?: unknown): Error {
  const position = isThemisError(cause) ? cause.position : undefined;
  return themisError('CONFIG_INVALID', {
    message: `configuration file ${path}: ${why}`,
    details: { source: `file ${path}` },
    ...(position === undefined ? {} : { position }),
    ...(cause === undefined ? {} : { cause }),
  });
}
