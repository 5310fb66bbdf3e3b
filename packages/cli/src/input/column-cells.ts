import { isThemisError, type Value } from '@themisdb/base';
import { encodingOf, externalValue, storedFromText, tryStored } from '@themisdb/models';
import { parseJson, stringifyJson, type ColumnBody } from '@themisdb/protocol';

/**
 * Returns the conversion of cells for a declared column. A cell that is not in the notation of ThemisDB's own exports
 * is read as SQL reads the column's type, so that the files of PostgreSQL's COPY load.
 */
export function cellReaderOf(
  body: ColumnBody,
  warn: (message: string) => void,
): (text: string, json: string) => string {
  const column = body as Parameters<typeof storedFromText>[1];
  // The text of json is kept as it is.
  if (column.sql?.type === 'json') return (text) => stringifyJson(storedFromText(text, column));
  // Only the decimals of SQL are rounded.
  if (
    column.type === 'string' ||
    (column.sql === undefined && /decimal|json|array|object/.test(column.type))
  )
    return (_, json) => json;
  // The JSON parser would round long numbers, and would take a JSON null for NULL.
  const isOwn = (json: string): boolean =>
    column.type !== 'json' && tryStored(tryParse(json) ?? [], column) !== undefined;
  return (text, json) => {
    if (isOwn(json)) return json;
    // The server describes an invalid value, and a time such as "now" has no meaning in a file.
    if (/^(now|today|tomorrow|yesterday)/i.test(text.trim())) return json;
    try {
      const stored = storedFromText(text, column, (message) =>
        warn(`column ${column.name}: ${message}`),
      );
      return stringifyJson(
        encodingOf(column) === 'float' ? externalValue(stored, 'float') : stored,
      );
    } catch (error) {
      if (isThemisError(error) && column.type !== 'json') return json;
      throw error;
    }
  };
}

function tryParse(json: string): Value | undefined {
  try {
    return parseJson(json);
  } catch (error) {
    if (isThemisError(error)) return undefined;
    throw error;
  }
}
