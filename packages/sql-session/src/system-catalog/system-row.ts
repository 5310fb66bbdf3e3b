import type { Value } from '@themisdb/base';
import type { SessionCatalog } from './session-catalog.ts';

/** A row by column name. A column that is left out gets the neutral value of its type. */
export type SystemRow = Readonly<Record<string, Value | undefined>>;
export type RowSource = (catalog: SessionCatalog) => readonly SystemRow[];
