import { Library } from '../routines/definition.ts';
import { defineAggregates } from './aggregates.ts';
import { defineArrays } from './arrays.ts';
import { defineBinary } from './binary.ts';
import { defineComparisons } from './comparison.ts';
import { defineDateTime } from './datetime.ts';
import { defineEnums } from './enums.ts';
import { defineExtract } from './extract.ts';
import { defineDateTimeFormats } from './format-datetime.ts';
import { defineNumberFormats } from './format-number.ts';
import { defineJson } from './json.ts';
import { defineJsonRecords } from './json-records.ts';
import { defineMath } from './math.ts';
import { defineDateTimeParsing } from './parse-datetime.ts';
import { definePatterns } from './patterns.ts';
import { defineStrings } from './strings.ts';
import { defineTextSearch } from './text-search.ts';
import { defineVariadicCalls } from './variadic.ts';

let library: Library | undefined;

/** The built-in routines, which are defined at first use. */
export function builtIns(): Library {
  if (library !== undefined) return library;
  library = new Library();
  const parts = [
    defineComparisons,
    defineMath,
    defineStrings,
    defineBinary,
    definePatterns,
    defineArrays,
    defineEnums,
    defineAggregates,
    defineDateTime,
    defineExtract,
    defineDateTimeFormats,
    defineDateTimeParsing,
    defineNumberFormats,
    defineJson,
    defineTextSearch,
    defineJsonRecords,
    defineVariadicCalls,
  ];
  for (const define of parts) define(library);
  return library;
}
