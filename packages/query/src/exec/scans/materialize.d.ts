import type { Value } from '@themisdb/base';
import type { StoredRecord } from '@themisdb/storage';
import type { EvaluationContext } from '@themisdb/expression';
import type { Operator } from '../operator.ts';
/** Late materialization: decodes documents that have been passed along as encoded records. */
export declare function makeMaterialize(nodeId: number, record: number, document: number): Operator;
/** Decodes a record, and charges its memory first. */
export declare function chargedDocument(record: StoredRecord, context: EvaluationContext): Value;
/** Stores an encoded record in a register. Expressions never read such a register. */
export declare function recordValue(record: StoredRecord): Value;
/** The estimated size of a record, without its encoded document. */
export declare const recordBytes = 512;
export declare function isRecord(value: unknown): value is StoredRecord;
//# sourceMappingURL=materialize.d.ts.map
