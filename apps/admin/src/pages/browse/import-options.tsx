import { dateOrders, type Question } from '@themisdb/files';
import type { ReactElement } from 'react';
import { Checkbox, Select, TextInput } from '../../components/inputs.tsx';
import { useWords } from '../../i18n/language.ts';
import type { ImportAnswers } from './read-file.ts';

const words = {
  en: {
    more: 'How to read the file',
    open: 'not set',
    encoding: 'Encoding',
    delimiter: 'Delimiter',
    quotes: 'Cells can be in quotes',
    skip: 'Lines above the header',
    header: 'The first row is the header',
    totals: 'Skip the last row, which has sums or a note',
    dateOrder: 'Order of dates',
    decimal: 'Decimal mark',
    formulaGuard: 'Apostrophes before formulas',
    nulls: 'Text that means null',
    keepEmptyRows: 'Load empty rows as nulls',
    padRows: 'Fill short rows with nulls',
    strings: 'Keep undeclared columns as text',
    names: {
      '\t': 'tab',
      true: 'yes',
      false: 'no',
      dmy: 'day, month, year',
      mdy: 'month, day, year',
      ymd: 'year, month, day',
      point: 'point: 1,234.5',
      comma: 'comma: 1.234,5',
      undo: 'remove them',
      keep: 'keep them',
    },
  },
  de: {
    more: 'Wie die Datei gelesen wird',
    open: 'nicht festgelegt',
    encoding: 'Zeichenkodierung',
    delimiter: 'Trennzeichen',
    quotes: 'Zellen können in Anführungszeichen stehen',
    skip: 'Zeilen über der Kopfzeile',
    header: 'Die erste Zeile ist die Kopfzeile',
    totals: 'Letzte Zeile mit Summen oder Anmerkung überspringen',
    dateOrder: 'Reihenfolge im Datum',
    decimal: 'Dezimalzeichen',
    formulaGuard: 'Apostrophe vor Formeln',
    nulls: 'Text, der null bedeutet',
    keepEmptyRows: 'Leere Zeilen als null laden',
    padRows: 'Kurze Zeilen mit null auffüllen',
    strings: 'Nicht deklarierte Spalten als Text laden',
    names: {
      '\t': 'Tabulator',
      true: 'ja',
      false: 'nein',
      dmy: 'Tag, Monat, Jahr',
      mdy: 'Monat, Tag, Jahr',
      ymd: 'Jahr, Monat, Tag',
      point: 'Punkt: 1,234.5',
      comma: 'Komma: 1.234,5',
      undo: 'entfernen',
      keep: 'behalten',
    },
  },
};

const choices = {
  encoding:
    'utf-8 windows-1252 windows-1250 windows-1251 macintosh utf-16le utf-16be shift_jis gb18030 big5 euc-kr koi8-r'.split(
      ' ',
    ),
  delimiter: [',', ';', '\t', '|'],
  quotes: [true, false],
  header: [true, false],
  totals: [true, false],
  dateOrder: dateOrders,
  decimal: ['point', 'comma'],
  formulaGuard: ['undo', 'keep'],
} as const;

const checkboxes = ['keepEmptyRows', 'padRows', 'strings'] as const;

interface ImportOptionsProps {
  readonly answers: ImportAnswers;
  /** What the file leaves open, if anything. */
  readonly question: Question | undefined;
  readonly onChange: (answers: ImportAnswers) => void;
}

/** The flags of `themisdb import` as fields. They unfold when the file leaves something open. */
export function ImportOptions({ answers, question, onChange }: ImportOptionsProps): ReactElement {
  const text = useWords(words);
  const set = (option: keyof ImportAnswers, value: unknown): void =>
    onChange({ ...answers, [option]: value });
  const fields = [
    ...(Object.keys(choices) as (keyof typeof choices)[]).map((option) => (
      <Select<string>
        key={option}
        label={text[option]}
        value={String(answers[option] ?? '')}
        options={['', ...choices[option].map(String)]}
        names={{ ...text.names, '': text.open }}
        onChange={(chosen) =>
          set(
            option,
            [...choices[option]].find((each) => String(each) === chosen),
          )
        }
      />
    )),
    <TextInput
      key="skip"
      label={text.skip}
      inputMode="numeric"
      value={String(answers.skip ?? '')}
      onChange={(lines) => set('skip', /^\d+$/.test(lines) ? Number(lines) : undefined)}
    />,
    <TextInput
      key="nulls"
      label={text.nulls}
      value={answers.nulls?.[0] ?? ''}
      onChange={(cell) => set('nulls', cell === '' ? [] : [cell])}
    />,
    ...checkboxes.map((option) => (
      <Checkbox
        key={option}
        label={text[option]}
        value={answers[option] === true}
        onChange={(value) => set(option, value)}
      />
    )),
  ];
  const shown =
    question === undefined ? undefined : `${question.reason} → ${text[question.option]}`;
  return (
    <>
      {shown !== undefined && (
        <div className="note-bar wrapped" role="alert">
          {shown}
        </div>
      )}
      <details open={question !== undefined || Object.keys(answers).length > 0}>
        <summary>{text.more}</summary>
        <div className="import-options">{fields}</div>
      </details>
    </>
  );
}
