import { isThemisError, type Value } from '@themisdb/base';
import {
  ColumnSurvey,
  decideNotations,
  declaredKind,
  hasUndecidedDate,
  replaceScalars,
  type Answers,
  type CellReader,
  type Conversion,
} from '@themisdb/files';
import { encodingOf, externalValue, storedFromText, tryStored } from '@themisdb/models';
import { attributeFor, parseJson, stringifyJson, type ColumnBody } from '@themisdb/protocol';

/**
 * Returns the conversion of cells for a declared column. A cell that is not in the notation of ThemisDB's own exports
 * is read as SQL reads the column's type, so that the files of PostgreSQL's COPY load.
 */
export function cellReaderOf(body: ColumnBody, warn: (message: string) => void): CellReader {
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
    if (isOwn(json) || hasUndecidedDate(body, text)) return json;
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

/** Whether a string for this column of SQL can be the text of its value. For text and JSON, it is the value itself. */
export function takesSqlNotation({ type, sql }: ColumnBody): boolean {
  return sql !== undefined && type !== 'string' && !/^(jsonb?|bytea)$/.test(sql.type);
}

/** Whether JSON has a string that begins like a local date, or like a number with a comma or with groups of digits. */
export function mayHaveLocalNotation(json: string): boolean {
  return /:\s*"(?:\d{1,4}[./] ?\d\d?[./]|\d\d?-\d\d?-|-?\d[\d.]*[,' ]\d|-?\d+\.\d+\.)/.test(json);
}

/** Reads the strings in JSON records like the cells of a CSV file. SQLite's booleans 0 and 1 are converted too. */
export class SqlStrings {
  readonly #columns: readonly ColumnBody[];
  readonly #byName: ReadonlyMap<
    string,
    { column: ColumnBody; read: CellReader; survey: ColumnSurvey | undefined }
  >;
  #conversions: ReadonlyMap<ColumnSurvey | undefined, Conversion> = new Map();

  constructor(columns: readonly ColumnBody[], warn: (message: string) => void) {
    this.#columns = columns.filter(takesSqlNotation);
    this.#byName = new Map(
      this.#columns.map((column) => {
        const kind = declaredKind(column);
        const survey = kind && new ColumnSurvey(column.name, kind);
        return [column.name, { column, read: cellReaderOf(column, warn), survey }];
      }),
    );
  }

  /** @param only The columns to look at, if not all. */
  survey(record: string, line: number, only?: ReadonlySet<string>): void {
    replaceScalars(record, ({ attribute, isNested, json, text }) => {
      if (!isNested && text !== undefined)
        this.#find(attribute, only)?.survey?.add(text, line, true);
      return json;
    });
  }

  /** Ends the survey, and returns notes for the user. */
  decide(answers: Answers): readonly string[] {
    const surveys = [...this.#byName.values()].flatMap(({ survey }) => survey ?? []);
    const { conversions, notes } = decideNotations(surveys, answers, 'commas');
    this.#conversions = conversions;
    return notes;
  }

  convert(record: string, only?: ReadonlySet<string>): string {
    return replaceScalars(record, ({ attribute, isNested, json, text }) => {
      const found = isNested ? undefined : this.#find(attribute, only);
      if (found === undefined) return json;
      if (text === undefined)
        return found.column.type === 'bool' && /^[01]$/.test(json) ? String(json === '1') : json;
      const plain = this.#conversions.get(found.survey)?.(text);
      return plain === undefined
        ? found.read(text, json)
        : found.read(plain, JSON.stringify(plain));
    });
  }

  #find(attribute: string, only: ReadonlySet<string> | undefined) {
    const name = attributeFor(attribute, this.#columns, []);
    return only?.has(name) === false ? undefined : this.#byName.get(name);
  }
}

function tryParse(json: string): Value | undefined {
  try {
    return parseJson(json);
  } catch (error) {
    if (isThemisError(error)) return undefined;
    throw error;
  }
}
