import type { ColumnBody } from '@themisdb/protocol';
import { isJson } from './cell-json.ts';
import { ExactNumbers } from './exact-numbers.ts';
import { ExtendedJson } from './extended-json.ts';
import { mapRecords, type FileRecord, type RecordFile, type Records } from './file-record.ts';
import { jsonValues } from './json-array.ts';
import type { FileOptions, InputFile } from './options.ts';
import { lineEnds, textOf } from './text.ts';

const startLength = 1 << 20;

/**
 * Opens JSON or JSONL. The whole file is read once, so that one which cannot be decoded is refused before any record is stored.
 *
 * @param inspect Sees the text in that pass, in pieces that overlap a little.
 */
export async function openJson(
  file: InputFile,
  options: FileOptions,
  columns: readonly ColumnBody[] | undefined,
  inspect?: (text: string) => void,
): Promise<RecordFile> {
  const text = (): AsyncIterable<string> => textOf(file, options.encoding);
  let start = '';
  let end = '';
  for await (const piece of text()) {
    if (start.length < startLength) start = (start + piece).trimStart();
    inspect?.(end + piece);
    end = piece.slice(-100);
  }
  // The content decides, because `.jsonl` may hold an array and `.json` may hold JSONL.
  const isArray = start.startsWith('[');
  const hasLines = !isArray && (options.format === 'jsonl' || isJson(start.split(/[\r\n]/, 1)[0]!));
  const split = (): Records => (hasLines ? jsonLines(text()) : jsonValues(text(), isArray));
  const extended = new ExtendedJson();
  const numbers = new ExactNumbers(columns);
  return {
    notes: isArray ? [] : geoJsonNotes(file.name, start),
    warnings: () => [...extended.warnings(), ...numbers.warnings()],
    read: () =>
      mapRecords(split(), (json) => {
        const exact = numbers.convert(json);
        return options.keepExtendedJson === true ? exact : extended.convert(exact);
      }),
  };
}

/** The server parses each line, and reports the invalid ones. */
async function* jsonLines(text: AsyncIterable<string>): Records {
  let [line, open] = [0, ''];
  const recordsOf = (lines: readonly string[]): FileRecord[] =>
    lines.map((json) => ({ line: ++line, json })).filter(({ json }) => /[^\t ]/.test(json));
  for await (const piece of text) {
    const lines = piece.split(piece.includes('\r') ? lineEnds : '\n');
    lines[0] = open + lines[0]!;
    open = lines.pop()!;
    yield recordsOf(lines);
  }
  yield recordsOf([open]);
}

function geoJsonNotes(name: string, start: string): string[] {
  if (!/"type"\s*:\s*"FeatureCollection"|"features"\s*:\s*\[\s*\{\s*"geometry"/.test(start))
    return [];
  return [
    `a GeoJSON FeatureCollection becomes a single document; for one document per feature, import the output of: jq -c '.features[]' ${name}`,
  ];
}
