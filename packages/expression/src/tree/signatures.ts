// The built-in routines that several rules recognize.

import { builtIn, type Signature } from '@themisdb/sql';

export const jsonbField: Signature = builtIn('->(jsonb, text)');
export const jsonbFieldText: Signature = builtIn('->>(jsonb, text)');
export const arrayElements: Signature = builtIn('array_elements(anyarray)');
