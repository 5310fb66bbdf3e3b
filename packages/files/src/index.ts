export { cellJson, declaredTypes, type CellType } from './cell-json.ts';
export { ColumnType, type FileColumn } from './cell-types.ts';
export { escapeExtendedJson } from './extended-json.ts';
export {
  mapRecords,
  recordOf,
  type FileRecord,
  type RecordFile,
  type Records,
} from './file-record.ts';
export { guardFormula } from './formula-guard.ts';
export { openJson } from './json-file.ts';
export { replaceScalars } from './json-tokens.ts';
export {
  ColumnSurvey,
  decideNotations,
  declaredKind,
  hasLocalNotation,
  hasUndecidedDate,
  type Conversion,
} from './notation.ts';
export {
  dateOrders,
  extensionOf,
  questionIn,
  textFormatOf,
  type Answers,
  type FileOptions,
  type InputFile,
  type Question,
} from './options.ts';
export { sheetRecords, type CellReader } from './sheet-records.ts';
export { openSheet, type Sheet } from './sheet.ts';
