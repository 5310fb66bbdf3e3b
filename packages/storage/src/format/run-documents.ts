import type { ValueObject } from '@themisdb/base';
import { readRun } from '@themisdb/kv';
import { decodeBody, type RecordFormat } from './codec/row-codec.ts';
import { envelopeBytes } from './envelope.ts';

/** Decodes the records in a file of `TableReader.scanRuns`. */
export function* documentsInRun(format: RecordFormat, file: Uint8Array): Iterable<ValueObject> {
  const { bytes, places } = readRun(file);
  for (let at = 0; at < places.length; at += 4)
    yield decodeBody(format, bytes, places[at + 2]! + envelopeBytes);
}
